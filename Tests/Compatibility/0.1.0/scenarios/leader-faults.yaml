# Leaders crash, pause, lose power and restart.
version: 1
name: leader-faults
cluster: {nodes: 3, shards: 6}
load: {steady: 3s}
faults:
  - {at: 3s, kill: leader:busiest, for: 500ms}
  - {after: 1, wait: 1s, pause: leader:busiest, for: 1500ms}
  - {after: 2, wait: 1s, power-off: leader:busiest, for: 1500ms}
  - {after: 3, wait: 1s, restart: leader:busiest}
