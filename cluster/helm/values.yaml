# docs/operating/kubernetes.md explains the chart.

# cluster/Dockerfile makes the image. The default tag is the chart's appVersion.
image: {repository: suanpan, tag: "", pullPolicy: IfNotPresent, pullSecrets: []}

# A higher number grows the cluster. A lower one decommissions the last nodes, and deletes their volumes.
nodes: 3

# These five can never change.
shards: 12
# Of each shard, in different zones.
replicas: 3
# Closed business days whose payments are kept.
retainedDays: 2
# Values of topology.kubernetes.io/zone. The nodes take them in turn. The default is all zones that Kubernetes has.
zones: []
demo:
  # 3,000 generated participants, simulated banks, and a console that may send payments. Never for real money.
  enabled: false

certificates:
  # The cluster id in your own certificates, 32 hexadecimal digits. Without it, the bootstrap Job issues certificates.
  cluster: ""
  # Confirms that no cluster has ever had this id. Give it with --set at the first install, and keep it in no file.
  isNew: false

# How long name servers may cache a pod's address. A restarted node is not ready before all can have found it.
dnsCacheSeconds: 30

storage:
  # Of all volumes. It must bind at the first consumer. The default is the cluster's default class.
  className: ""
  # Turn this off if you may not read storage classes.
  checkClass: true

node:
  # docs/operating/deployment.md, "Retention", says how much disk and memory your payments need.
  storage: 100Gi
  resources:
    requests: {cpu: 250m, memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  logFormat: text
  # Lets an operator inject faults, and run 'suanpan chaos run'. Never for real money. Nodes read it when they start.
  allowFaults: false

gateway:
  # More than one need a store.
  count: 1
  # postgresql://USER@HOST/DATABASE. The default is SQLite, on the gateway's volume.
  store: ""
  # A Secret whose key "password" is that of the store.
  passwordSecret: ""
  # A Secret whose key "ca.crt" is the authority of the store's certificate. Without it, the URL needs an sslmode.
  caSecret: ""
  # DNS names and IP addresses for its certificate, besides those of its Service.
  hosts: []
  serviceType: ClusterIP
  storage: 20Gi
  resources:
    requests: {cpu: 50m, memory: 128Mi}

# docs/operating/disasters.md explains the backup.
backup:
  enabled: false
  # A PersistentVolumeClaim of your own, on storage that outlives the zones. The default is a volume of this size.
  claim: ""
  storage: 200Gi
  resources:
    requests: {cpu: 50m, memory: 256Mi}
  nodeSelector: {}

# The regulator's exporter (docs/operating/deployment.md). Its values mean the same as those of the backup.
export:
  enabled: false
  claim: ""
  storage: 200Gi
  resources:
    requests: {cpu: 50m, memory: 512Mi}
  nodeSelector: {}

# Runs the settlement agent in the operator's pod. Without settlement, the nodes' disks fill up. Turn it on as soon as
# the cluster has its participants.
settlement:
  enabled: false

# The pod with the workspace and the console.
operator:
  storage: 1Gi

# The first two need the Prometheus Operator. The dashboard is a ConfigMap for Grafana's sidecar.
monitoring:
  serviceMonitor: false
  alerts: false
  dashboard: false
  # Labels by which Prometheus selects the first two.
  labels: {}

# Each list has peers of a NetworkPolicy. The release's own pods are always allowed.
networkPolicy:
  enabled: false
  # Who may reach the nodes. Everybody may reach the gateways.
  clients: []
  # Who may read metrics.
  monitors: []
