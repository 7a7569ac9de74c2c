# Gateways crash while banks pay over HTTPS.
# Three banks pay each other, and retry at either of two gateways. The gateways and the leaders are killed in turn, and
# the business day changes meanwhile. Each id must be paid once, and each bank's events must equal its statement.
version: 1
name: gateways-killed
cluster: {nodes: 3, shards: 3}
load: {rate: 1000, steady: 3s}
gateways: {count: 2, rate: 100}
faults:
  - {at: 3s, kill: gateway:1, for: 1s}
  - {after: 1, kill: leader:busiest, for: 1s}
  - {after: 2, kill: gateway:2, for: 2s}
  - {after: 2, wait: 500ms, day: next, for: 500ms}
  - {after: 3, kill: leader:busiest, for: 1s}
  - {after: 5, wait: 500ms, kill: gateway:1, for: 1s}
  - {after: 5, wait: 500ms, kill: gateway:2, for: 1s}
  - {after: 5, wait: 500ms, kill: leader:busiest, for: 1s}
