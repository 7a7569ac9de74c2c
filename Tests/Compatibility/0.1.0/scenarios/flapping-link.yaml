# A node's network keeps failing and returning.
# etcd-io/etcd#13665: the network of the leader failed and came back, again and again. The cluster always chose this
# leader again, and was blocked for hours.
version: 1
name: flapping-link
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, partition: 1, for: 700ms}
  - {at: 6s, partition: 1, for: 500ms}
  - {at: 7.5s, partition: 1, for: 900ms}
  - {at: 9s, partition: 1, for: 200ms}
  - {at: 9.5s, partition: 1, for: 700ms}
  - {after: 5, wait: 2s, reset: 1, for: 3s}
