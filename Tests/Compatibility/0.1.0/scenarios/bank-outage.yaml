# The largest bank stops responding.
# Zengin, October 2023: the relay computers of ten Japanese banks failed, and five million transfers were delayed. Here
# the silent bank's payments are rejected. Outages, latency and late payments are those of the other banks.
version: 1
name: bank-outage
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, kill: bank:17, for: 8s}
expect: {kill bank: {outage: 1s, recovery: 20s}}
