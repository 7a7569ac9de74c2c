# A leader's disk hangs briefly, three times.
# etcd-io/etcd#13527: the disk of a leader stopped answering. The leader waited for it, and did not notice that the
# others had elected a new one. So there were two leaders.
version: 1
name: disk-stalls
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, disk: {node: leader:busiest, stall: 400ms}}
  - {after: 1, wait: 2s, disk: {node: leader:busiest, stall: 800ms}}
  - {after: 2, wait: 2s, disk: {node: leader:busiest, stall: 2s}}
