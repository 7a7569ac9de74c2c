apiVersion: v1
kind: ConfigMap
metadata:
  name: suanpan
data:
  # <%#files%>
  <%name%>: |
    # <%#lines%>
    <%&.%>
    # <%/lines%>
  # <%/files%>
