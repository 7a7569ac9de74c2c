# 40,000 TPS with authorisation; the largest bank fails halfway
version: 1
name: authorised-dead-bank
cluster: {nodes: 3, shards: 6}
load: {rate: 40000, connections: 16, authorise: always, warm-up: 5s, steady: 10s, for: 20s}
banks: instant
faults:
  - {at: 10s, kill: bank:17, for: 10s}
