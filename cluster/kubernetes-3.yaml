# Three nodes for Kubernetes. 'dataCentre' is the name of a zone, and the address is the name of the node's pod.
version: 1
shards: 12
replicas: 3
nodes:
  - {id: 1, city: Beijing, dataCentre: zone-a, address: suanpan-zone-1-0.suanpan, port: 7401, adminPort: 7411}
  - {id: 2, city: Shanghai, dataCentre: zone-b, address: suanpan-zone-2-0.suanpan, port: 7401, adminPort: 7411}
  - {id: 3, city: Shenzhen, dataCentre: zone-c, address: suanpan-zone-3-0.suanpan, port: 7401, adminPort: 7411}
