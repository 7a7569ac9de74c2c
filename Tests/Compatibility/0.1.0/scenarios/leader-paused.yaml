# A leader freezes, and wakes up again.
# elastic/elasticsearch#10426: a primary was paused, and another one took its place. When the old one woke, it still
# confirmed documents that nobody else had. About a tenth of them was lost.
version: 1
name: leader-paused
cluster: {nodes: 3, shards: 6}
faults:
  # After 150 ms the other nodes look for another leader. The pauses are shorter, a little longer, and much longer.
  - {at: 5s, pause: leader:busiest, for: 100ms}
  - {after: 1, wait: 2s, pause: leader:busiest, for: 200ms}
  - {after: 2, wait: 2s, pause: leader:busiest, for: 3s}
