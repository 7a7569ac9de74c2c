# 80,000 TPS while the busiest leader is killed every 3 s
version: 1
name: failover
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, warm-up: 5s}
faults:
  - {at: 5s, kill: leader:busiest, for: 500ms}
  - {at: 8s, kill: leader:busiest, for: 500ms}
  - {at: 11s, kill: leader:busiest, for: 500ms}
  - {at: 14s, kill: leader:busiest, for: 500ms}
  - {at: 17s, kill: leader:busiest, for: 500ms}
  - {at: 20s, kill: leader:busiest, for: 500ms}
  - {at: 23s, kill: leader:busiest, for: 500ms}
  - {at: 26s, kill: leader:busiest, for: 500ms}
  - {at: 29s, kill: leader:busiest, for: 500ms}
  - {at: 32s, kill: leader:busiest, for: 500ms}
expect: {kill: {outage: 500ms}}
