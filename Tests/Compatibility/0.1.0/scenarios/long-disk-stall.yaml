# A leader's disk hangs for twenty seconds.
# Its process lives on. Banks must leave that node, or they are blamed for its delay.
version: 1
name: long-disk-stall
cluster: {nodes: 3, shards: 6}
load: {rate: 2000, steady: 5s, for: 32s}
faults:
  - {at: 5s, disk: {node: leader:busiest, stall: 20s}}
expect: {collapse: never, availability: 99.9%}
