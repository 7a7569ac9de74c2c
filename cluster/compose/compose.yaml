# Runs the cluster in <%workspace%>, each node in a container:
#   docker compose --file compose.yaml up --detach
# The first time, 'suanpan cluster init' then founds the cluster.
name: suanpan
services:
  # <%#nodes%>
  node-<%id%>:
    image: "suanpan:<%version%>"
    # The data belongs to the user who has made the cluster.
    user: "<%user%>:<%group%>"
    command: [suanpan, node, --config, /cluster/node-<%id%>/node.yaml]
    restart: unless-stopped
    stop_grace_period: 30s
    volumes:
      - {type: bind, source: "<%source%>", target: /cluster}
    networks:
      nodes: {ipv4_address: "<%address%>"}
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1:<%adminPort%>/healthz"]
      interval: 2s
      # A new cluster is healthy after 'suanpan cluster init'.
      start_period: 60s
  # <%/nodes%>
networks:
  nodes:
    ipam:
      config:
        - {subnet: "<%network.subnet%>", gateway: "<%network.gateway%>"}
