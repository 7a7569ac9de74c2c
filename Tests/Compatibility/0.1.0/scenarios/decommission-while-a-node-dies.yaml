# Nodes crash while another one is being removed.
# The first is the one that receives its replicas. The second is in another city, so that shards need the votes of the
# replicas that are moving.
version: 1
name: decommission-while-a-node-dies
cluster: {cities: 3x2, shards: 12}
faults:
  - {at: 5s, decommission: 1}
  - {at: 5.5s, kill: 2, for: 2s}
  - {after: 2, kill: 3, for: 3s}
