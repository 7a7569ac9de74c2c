# Three nodes, each in a city of its own: any one may be lost.
#   suanpan cluster up --topology cluster/local-3.yaml
version: 1
shards: 12
replicas: 3
nodes:
  - {id: 1, city: Beijing, dataCentre: Beijing-A}
  - {id: 2, city: Shanghai, dataCentre: Shanghai-A}
  - {id: 3, city: Shenzhen, dataCentre: Shenzhen-A}
# 'cluster up' fills in what is left out: cluster id, addresses (127.77.d.n for node n of data centre d), ports (the
# first free block from 7400), placement (cities first, then data centres), slots and pins. See docs/reference/files.md.
