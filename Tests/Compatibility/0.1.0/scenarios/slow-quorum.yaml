# One node is down, and another's disk is slow.
# Every shard needs that disk for its quorum, so its node must go on leading and voting. The clock is harmless.
version: 1
name: slow-quorum
cluster: {nodes: 3, shards: 6}
load: {rate: 1000}
faults:
  - {at: 5s, kill: 3, for: 22s}
  - {at: 7s, clock: {node: 1, ahead: 200ms}, for: 10s}
  - {at: 10s, disk: {node: 2, slow: 400ms}, for: 15s}
expect: {kill: {outage: 3s}, clock: {outage: 3s}, disk: {outage: 3s}}
