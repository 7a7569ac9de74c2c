# What 'suanpan demo' runs: the payments of a national network, while the node that leads the most shards is killed.
version: 1
name: demo
cluster: {nodes: 6, sites: 3x2, shards: 12}
load: {rate: 40000, mix: clearing, batch: 64, steady: 10s, for: 30s}
faults:
  - {at: 10s, kill: leader:busiest, for: 10s}
