# Links are cut, slowed down and reset.
version: 1
name: network-faults
cluster: {nodes: 3, shards: 6}
load: {steady: 3s}
faults:
  - {at: 3s, partition: {from: 1, to: [2, 3], one-way: true}, for: 1500ms}
  - {after: 1, wait: 1s, partition: leader:busiest, for: 1500ms}
  - {after: 2, wait: 1s, slow: {node: leader:busiest, delay: 50ms}, for: 2s}
  - {after: 3, wait: 1s, reset: leader:busiest, for: 1s}
