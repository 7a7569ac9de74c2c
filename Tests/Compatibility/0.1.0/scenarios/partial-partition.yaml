# Two nodes lose each other, but not the third.
# Cloudflare, November 2020: a switch failed only in part. One member of an etcd cluster could not reach the leader any
# more, but the third member could reach both. The elections did not end, and the cluster took no writes.
version: 1
name: partial-partition
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, partition: {from: 1, to: 3}, for: 30s}
