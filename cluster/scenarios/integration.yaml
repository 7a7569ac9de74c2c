# What a payer or a bank must survive: 'suanpan chaos run integration -- ./my-program'. The first responses are lost,
# the next one is later than most time-outs, and events come twice. Then connections break, a leader and the gateway
# fail, and the cluster is silent for longer than the gateway waits.
version: 1
name: integration
cluster: {nodes: 3, shards: 1}
load: {rate: 0, steady: 2s}
faults:
  - {at: 0s, loseResponse: 2, for: 8s}
  - {at: 0s, delayResponse: {count: 1, delay: 31s}, for: 8s}
  - {at: 0s, repeatEvents: all, for: 20s}
  - {after: 2, wait: 2s, reset: {clients: all}, for: 500ms}
  - {after: 4, wait: 1s, kill: leader:1, for: 1s}
  - {after: 5, wait: 500ms, pauseGateway: 1, for: 3s}
  - {after: 6, wait: 1s, gateway: 1, for: 1s}
  - {after: 7, wait: 2s, partition: {clients: all}, for: 11s}
