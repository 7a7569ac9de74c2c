# The busiest leader is killed three times.
# etcd-io/etcd#13766: a member of an etcd cluster ran out of memory under load, and the system killed it. Afterwards the
# members had different data.
version: 1
name: leader-killed-under-load
cluster: {nodes: 3, shards: 6}
load: {rate: 10000}
faults:
  - {at: 5s, kill: leader:busiest, for: 2s}
  - {after: 1, wait: 2s, kill: leader:busiest, for: 500ms}
  - {after: 2, wait: 2s, kill: leader:busiest, for: 4s}
