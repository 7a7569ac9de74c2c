# 80,000 TPS while the busiest leader is killed repeatedly
version: 1
name: failover
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, warmUp: 5s}
faults:
  - {at: 5s, kill: leader:busiest, for: 500ms}
  - {after: 1, kill: leader:busiest, for: 500ms}
  - {after: 2, kill: leader:busiest, for: 500ms}
  - {after: 3, kill: leader:busiest, for: 500ms}
  - {after: 4, kill: leader:busiest, for: 500ms}
  - {after: 5, kill: leader:busiest, for: 500ms}
  - {after: 6, kill: leader:busiest, for: 500ms}
  - {after: 7, kill: leader:busiest, for: 500ms}
  - {after: 8, kill: leader:busiest, for: 500ms}
  - {after: 9, kill: leader:busiest, for: 500ms}
