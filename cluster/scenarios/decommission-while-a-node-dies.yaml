# A node gives away its replicas, and meanwhile other nodes crash: first the one that receives them, and then one in
# another city, so that shards need the votes of the replicas that are moving.
version: 1
name: decommission-while-a-node-dies
cluster: {cities: 3x2, shards: 12}
faults:
  - {at: 5s, decommission: 1}
  - {at: 5.5s, kill: 2, for: 2s}
  - {after: 2, kill: 3, for: 3s}
