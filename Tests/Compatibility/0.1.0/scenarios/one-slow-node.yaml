# One node has a slow disk and slow links.
# Jepsen, June 2025: as long as one node of a TigerBeetle cluster had a fault, all requests could be much slower.
version: 1
name: one-slow-node
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, disk: {node: 2, slow: 50ms}, for: 8s}
  - {at: 8s, slow: {node: 2, delay: 50ms}, for: 8s}
