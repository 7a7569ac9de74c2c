# Zengin, October 2023: the relay computers of ten Japanese banks failed, and five million transfers were delayed. Here
# the largest bank stops responding. Its payments time out, and no shard may make the other banks wait.
version: 1
name: bank-outage
cluster: {nodes: 3, shards: 6}
load: {rate: 10000, authorise: always}
banks: instant
faults:
  - {at: 5s, bank: 17, for: 8s}
expect: {bank: {outage: 1s}}
