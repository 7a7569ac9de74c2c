# A node crashes during a partition.
# tikv/tikv#15035: two of three nodes cannot reach each other, and the third one starts again. It has forgotten its
# promise to the leader, and votes for another one. So there could be two leaders.
version: 1
name: overlapping-faults
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, partition: {from: 1, to: 2}, for: 4s}
  - {at: 6s, kill: 3, for: 100ms}
  # This node comes back while it is still partitioned.
  - {after: 1, wait: 3s, partition: 2, for: 4s}
  - {after: 1, wait: 4s, kill: 2, for: 1s}
