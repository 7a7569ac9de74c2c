# All nodes crash at once, and then lose power.
# nats-io/nats-server#7564: messages were confirmed before they were on a disk. They were lost when several nodes ended
# at the same time.
version: 1
name: all-nodes-killed
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, kill: all, for: 1s}
  - {after: 1, wait: 3s, power-off: all, for: 1s}
