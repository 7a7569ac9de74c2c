# Made by 'suanpan cluster generate monitoring', as is alerts.yml.
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: suanpan
    file_sd_configs:
      # <%#isLocal%>
      # The workspace rewrites this file when nodes and gateways come and go.
      - files: ["<%targetFile%>"]
      # <%/isLocal%>
      # <%^isLocal%>
      # The playbook lists gateways, backups and exporters in this file. Copy it into the folder of prometheus.yml.
      - files: [prometheus-services.json]
    # Generate this file anew when you have added or decommissioned a node.
    static_configs:
      # <%#nodes%>
      - targets: ["<%#targets%><%.%><%/targets%>"]
        labels:
          cluster: "<%labels.cluster%>"
          node: "<%labels.node%>"
          city: "<%labels.city%>"
          data_centre: "<%labels.data_centre%>"
          machine: "<%labels.machine%>"
      # <%/nodes%>
    # <%/isLocal%>
