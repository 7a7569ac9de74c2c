# Each of five nodes reaches only its neighbours.
# databendlabs/openraft#2080: an old leader reached too few nodes to work. But it still reached one that the others
# needed for an election, so there was no new leader. Here each of five nodes sees another quorum.
version: 1
name: ring-partition
cluster: {nodes: 5, shards: 5, replicas: 5}
faults:
  - {at: 5s, partition: ring, for: 8s}
