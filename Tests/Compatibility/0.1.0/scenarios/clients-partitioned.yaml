# Clients are cut off from one node, then all.
# Facebook, October 2021: the name servers still worked, but nobody could reach them. Here the nodes reach each other,
# so they elect no other leader. A leader hands over only if clients still reach its followers.
version: 1
name: clients-partitioned
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, partition: {clients: leader:busiest}, for: 4s}
  - {after: 1, wait: 2s, partition: {clients: all}, for: 2s}
