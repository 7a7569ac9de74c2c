# A node comes back with an empty disk.
# Monzo, September 2019: new servers joined the database of the bank without its data, and answered all the same. Many
# customers did not see their right balances, and could not pay.
version: 1
name: disk-wiped
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, wipe: leader:busiest, for: 1s}
  - {after: 1, wait: 2s, wipe: leader:busiest, for: 1s}
