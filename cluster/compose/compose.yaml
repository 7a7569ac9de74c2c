# Runs the cluster in <%workspace%>, each node in a container:
#   docker compose --file compose.yaml up --detach
# The first time, 'suanpan cluster init' then bootstraps the cluster.
name: suanpan
services:
  # <%#nodes%>
  node-<%id%>:
    image: "suanpan:<%version%>"
    # The data belongs to the user who has made the cluster.
    user: "<%user%>:<%group%>"
    command: [node, --config, /cluster/node-<%id%>/node.yaml]
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # A bind of a file does not follow its replacement. After a change of certificates, restart one node at a time.
    volumes:
      - type: bind
        source: "<%source%>/node-<%id%>/node.yaml"
        target: /cluster/node-<%id%>/node.yaml
        read_only: true
      - type: bind
        source: "<%source%>/certificates/ca.pem"
        target: /cluster/certificates/ca.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/revoked.pem"
        target: /cluster/certificates/revoked.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/node-<%id%>.pem"
        target: /cluster/certificates/node-<%id%>.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/node-<%id%>.key"
        target: /cluster/certificates/node-<%id%>.key
        read_only: true
      - type: bind
        source: "<%source%>/node-<%id%>/data"
        target: /cluster/node-<%id%>/data
    networks:
      nodes: {ipv4_address: "<%address%>"}
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1:<%adminPort%>/healthz"]
      interval: 2s
      # A new cluster is healthy after 'suanpan cluster init'.
      start_period: 60s
  # <%/nodes%>
  # It starts only with '--profile backup'. First make the folder 'backup' of the workspace, on another disk.
  backup:
    profiles: [backup]
    image: "suanpan:<%version%>"
    hostname: backup
    user: "<%user%>:<%group%>"
    command: [backup, /cluster/backup, --dir, /cluster, --admin, "0.0.0.0:7391"]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - type: bind
        source: "<%source%>/topology.yaml"
        target: /cluster/topology.yaml
        read_only: true
      - type: bind
        source: "<%source%>/certificates/ca.pem"
        target: /cluster/certificates/ca.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/revoked.pem"
        target: /cluster/certificates/revoked.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/backup.pem"
        target: /cluster/certificates/backup.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/backup.key"
        target: /cluster/certificates/backup.key
        read_only: true
      - type: bind
        source: "<%source%>/backup"
        target: /cluster/backup
    networks:
      nodes: {ipv4_address: "<%network.backup%>"}
  # It starts only with '--profile export'. First make the folder 'oversight' of the workspace.
  export:
    profiles: [export]
    image: "suanpan:<%version%>"
    hostname: export
    user: "<%user%>:<%group%>"
    entrypoint: [sh, -ec]
    command:
      - |
        suanpan cluster connect --dir /tmp/workspace --certificates /cluster/certificates <%seeds%>
        exec suanpan oversight export --dir /tmp/workspace --archive /cluster/oversight --admin 0.0.0.0:7390
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - type: bind
        source: "<%source%>/certificates/ca.pem"
        target: /cluster/certificates/ca.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/revoked.pem"
        target: /cluster/certificates/revoked.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/regulator.pem"
        target: /cluster/certificates/regulator.pem
        read_only: true
      - type: bind
        source: "<%source%>/certificates/regulator.key"
        target: /cluster/certificates/regulator.key
        read_only: true
      - type: bind
        source: "<%source%>/oversight"
        target: /cluster/oversight
    networks:
      nodes: {ipv4_address: "<%network.export%>"}
  # The settlement agent. It starts only with '--profile settle'. It runs in the workspace, because only that has the
  # books of the central bank.
  settle:
    profiles: [settle]
    image: "suanpan:<%version%>"
    user: "<%user%>:<%group%>"
    command: [settle, --follow, --dir, /cluster]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # These empty folders hide the nodes' data.
    tmpfs:
      # <%#nodes%>
      - /cluster/node-<%id%>
      # <%/nodes%>
    volumes:
      - type: bind
        source: "<%source%>"
        target: /cluster
      - type: bind
        source: "<%source%>/certificates"
        target: /cluster/certificates
        read_only: true
      # The agent issues no certificate.
      - {type: bind, source: /dev/null, target: /cluster/certificates/ca.key, read_only: true}
    networks:
      nodes: {ipv4_address: "<%network.settle%>"}
networks:
  nodes:
    ipam:
      config:
        - {subnet: "<%network.subnet%>", gateway: "<%network.gateway%>"}
