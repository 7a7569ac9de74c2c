# The normal load of 'suanpan demo'. The node that leads the most shards is killed, and comes back.
version: 1
name: evening
load: {rate: 10000, mix: clearing, batch: 256, steady: 3s, for: 10s}
faults:
  - {at: 3s, kill: leader:busiest, for: 2s}
