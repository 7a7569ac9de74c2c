# A leader's machine loses power.
# The others notice it by its silence only, because nothing closes its connections.
version: 1
name: machine-power-loss
cluster: {nodes: 3, shards: 6}
load: {rate: 10000}
faults:
  - {at: 5s, power-off: leader:busiest, for: 2s}
  - {after: 1, wait: 2s, power-off: leader:busiest, for: 2s}
  - {after: 2, wait: 2s, power-off: leader:busiest, for: 2s}
