# Messages pass in only one direction.
# cockroachdb/cockroach#92991: a node lost its network in one direction only. Writes to its data waited for 30 s, until
# they timed out. They waited less when the node lost both directions.
version: 1
name: asymmetric-partition
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, partition: {from: 1, to: [2, 3], one-way: true}, for: 4s}
  - {after: 1, wait: 2s, partition: {from: [1, 3], to: 2, one-way: true}, for: 4s}
