# Do payments go on if a leader ends, stands still, falls silent, or starts again? CI asks this for every change.
version: 1
name: leader-faults
cluster: {nodes: 3, shards: 6}
load: {rate: 5000, steady: 3s}
faults:
  - {at: 3s, kill: leader:busiest, for: 500ms}
  - {after: 1, wait: 1s, pause: leader:busiest, for: 1500ms}
  - {after: 2, wait: 1s, powerOff: leader:busiest, for: 1500ms}
  - {after: 3, wait: 1s, restart: leader:busiest}
