# The busiest node keeps crashing at peak load.
# A bad release can do that. Each kill comes while the last node may still catch up.
version: 1
name: kills-at-peak
cluster: {nodes: 3, shards: 6}
load: {rate: 70%, connections: 16, warm-up: 2s, for: 40s}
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
expect: {collapse: never}
