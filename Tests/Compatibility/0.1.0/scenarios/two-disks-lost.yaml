# Two disks are lost, and an operator recovers.
# Node 3 is cut off, so it misses a second of acknowledged payments. Then the other two lose their disks. An operator
# recovers from node 3. The missed payments are lost; subscribers must be told, and settlement must go on.
version: 1
name: two-disks-lost
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, partition: 3, for: 2s}
  - {at: 6500ms, wipe: [1, 2], for: 100ms}
  - {at: 8s, recover: replicas}
