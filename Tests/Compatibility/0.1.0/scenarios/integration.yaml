# Your own payer or bank meets traps and faults.
# Run it with 'suanpan chaos run integration -- ./my-program'. First the program meets a trap for each rule of its role.
# Then connections break, a leader and the gateway fail, and the cluster is silent for longer than the gateway and the
# library wait.
version: 1
name: integration
cluster: {nodes: 3, shards: 1}
load: {rate: 0, steady: 2s}
traps: {for: 85s}
faults:
  - {at: 1s, reset: {clients: all}, for: 500ms}
  - {after: 1, wait: 500ms, kill: leader:1, for: 1s}
  - {after: 2, wait: 500ms, pause: gateway:1, for: 2s}
  - {after: 3, wait: 500ms, kill: gateway:1, for: 1s}
  - {after: 4, wait: 1s, partition: {clients: all}, for: 11s}
