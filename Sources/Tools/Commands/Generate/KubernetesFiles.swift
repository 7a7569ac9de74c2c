import ClearingModel
import LocalCluster
import Text

/// The Kubernetes manifests.
///
/// A pod of a StatefulSet keeps its name and its disk, also on another machine. Only its IP address changes. So the
/// nodes find each other by the names of their pods, and a pod learns from its own name which node it is.
struct KubernetesFiles {
    /// A node and its pod.
    struct Pod {
        let node: TopologyNode
        let name: String

        /// Where others find the pod. The service follows its name, and perhaps the namespace.
        var address: String {
            let short = "\(name).suanpan"
            return node.address.hasPrefix("\(short).") ? node.address : short
        }
    }

    let topology: ClusterTopology
    let image: String
    /// The pods of each data centre.
    let zones: [[Pod]]

    init(topology: ClusterTopology, image: String) {
        self.topology = topology
        self.image = image
        zones = topology.nodes.reduce(into: []) { zones, node in
            let known = zones.firstIndex { $0[0].node.city == node.city && $0[0].node.dataCentre == node.dataCentre }
            if known == nil { zones.append([]) }
            let zone = known ?? zones.count - 1
            zones[zone].append(Pod(node: node, name: "suanpan-zone-\(zone + 1)-\(zones[zone].count)"))
        }
    }

    /// The nodes as the topology must have them. All pods of a StatefulSet have the same ports.
    var nodesOfPods: [TopologyNode] {
        let nodes = zones.flatMap { $0 }.map { pod in
            var node = pod.node
            node.address = pod.address
            node.port = topology.nodes[0].port
            node.adminPort = topology.nodes[0].adminPort
            return node
        }
        return nodes.sorted { $0.id < $1.id }
    }

    /// What the nodes read.
    var configuration: String {
        let files =
            [Self.entry("topology.yaml", TopologyFile.text(topology))]
            + topology.nodes.map { Self.entry("node-\($0.id).yaml", NodeFile.installed($0, of: topology)) }
        return """
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: suanpan
            data:
            \(files.joined())
            """
    }

    /// The nodes, and what they have in common.
    var nodes: String {
        """
        # 'kubectl drain' stops one node at a time, in all data centres together. The next one has to wait until the
        # node before has caught up.
        apiVersion: policy/v1
        kind: PodDisruptionBudget
        metadata:
          name: suanpan
        spec:
          maxUnavailable: 1
          selector:
            matchLabels: {app: suanpan}
        ---
        # Gives each pod its name. The nodes need the names before they are ready.
        apiVersion: v1
        kind: Service
        metadata:
          name: suanpan
        spec:
          clusterIP: None
          publishNotReadyAddresses: true
          selector: {app: suanpan}
          ports:
            - {name: tls, port: \(topology.nodes[0].port)}
        \(zones.enumerated().map { statefulSet($0.offset + 1, $0.element) }.joined())
        """
    }

    /// A file in a ConfigMap.
    private static func entry(_ name: String, _ text: String) -> String {
        "  \(name): |\n" + text.split(separator: "\n").map { "    \($0)\n" }.joined()
    }

    private func statefulSet(_ number: Int, _ pods: [Pod]) -> String {
        let node = pods[0].node
        let files = pods.map { Self.item("node-\($0.node.id).yaml", at: "\($0.name)/node.yaml") }
        let keys = pods.flatMap { ["node-\($0.node.id).pem", "node-\($0.node.id).key"] }
            .map { Self.item($0, at: "certificates/\($0)") }
        // Kubernetes replaces $(POD) with the name of the pod.
        let start =
            "until [ -e /var/lib/suanpan/node-*/identity ]; do sleep 1; done; "
            + "exec suanpan node --config /etc/suanpan/$(POD)/node.yaml"
        let probe = ["curl", "-fsS", "http://127.0.0.1:\(node.adminPort)/healthz"]
        return """
            ---
            apiVersion: apps/v1
            kind: StatefulSet
            metadata:
              name: suanpan-zone-\(number)
            spec:
              serviceName: suanpan
              replicas: \(pods.count)
              # A new cluster begins only when all its nodes run.
              podManagementPolicy: Parallel
              # With RollingUpdate, each data centre would restart a node at the same time.
              updateStrategy: {type: OnDelete}
              selector:
                matchLabels: {app: suanpan, zone: "\(number)"}
              template:
                metadata:
                  labels: {app: suanpan, zone: "\(number)"}
                spec:
                  nodeSelector: {topology.kubernetes.io/zone: \(node.dataCentre.json)}
                  # Two nodes on one machine would fail together.
                  affinity:
                    podAntiAffinity:
                      requiredDuringSchedulingIgnoredDuringExecution:
                        - topologyKey: kubernetes.io/hostname
                          labelSelector:
                            matchLabels: {app: suanpan}
                  # After SIGTERM the node hands its leadership over, syncs its disk, and ends.
                  terminationGracePeriodSeconds: 30
                  securityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, runAsNonRoot: true}
                  volumes:
                    - name: configuration
                      projected:
                        defaultMode: 0440
                        sources:
                          - configMap:
                              name: suanpan
                              items:
                                - {key: topology.yaml, path: topology.yaml}
            \(files.joined())\
                          - secret:
                              name: suanpan-certificates
                              items:
                                - {key: ca.pem, path: certificates/ca.pem}
                                - {key: revoked.pem, path: certificates/revoked.pem}
            \(keys.joined())\
                  containers:
                    - name: node
                      image: \(image.json)
                      # A new disk waits for an operator, who formats it (docs/operating/deployment.md). This is not
                      # automatic: a node that has lost its disk must not come back as the same replica.
                      command: \(["sh", "-c", start].json)
                      env:
                        - name: POD
                          valueFrom: {fieldRef: {fieldPath: metadata.name}}
                      ports:
                        - {name: tls, containerPort: \(node.port)}
                      volumeMounts:
                        - {name: disk, mountPath: /var/lib/suanpan}
                        - {name: configuration, mountPath: /etc/suanpan, readOnly: true}
                      # Ready means that the node has caught up with all its shards. A node that is not ready needs time
                      # or an operator, but no restart. So there is no livenessProbe.
                      readinessProbe:
                        exec: {command: \(probe.json)}
                        periodSeconds: 2
                        timeoutSeconds: 5
                      resources:
                        requests: {cpu: "1", memory: 1Gi}
              volumeClaimTemplates:
                - metadata:
                    name: disk
                  spec:
                    accessModes: [ReadWriteOnce]
                    # docs/operating/deployment.md, "Retention", says how much your payments need.
                    resources:
                      requests: {storage: 100Gi}

            """
    }

    /// A file in the list of a volume.
    private static func item(_ key: String, at path: String) -> String {
        "                    - {key: \(key), path: \(path)}\n"
    }
}
