# A leader's disk runs out of space.
# Toyota, September 2023: a disk was full after maintenance. The system for orders of parts stopped, and so did 14
# plants for a day.
version: 1
name: disk-full
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, disk: {node: leader:busiest, full: true}, for: 6s}
