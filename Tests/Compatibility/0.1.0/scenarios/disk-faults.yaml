# A disk stalls, fills up, slows down and fails.
version: 1
name: disk-faults
cluster: {nodes: 3, shards: 6}
load: {steady: 3s}
faults:
  - {at: 3s, disk: {node: leader:busiest, stall: 800ms}}
  - {after: 1, wait: 1s, disk: {node: leader:busiest, full: true}, for: 2s}
  - {after: 2, wait: 1s, disk: {node: leader:busiest, slow: 30ms}, for: 2s}
  - {after: 3, wait: 1s, disk: {node: leader:busiest, fail-sync: 5}, for: 1s}
