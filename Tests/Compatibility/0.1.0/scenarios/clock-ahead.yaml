# A leader's clock jumps ahead, and later back.
# hashicorp/vault#11150: the clock of the leader was two hours ahead, and so was the certificate that it made for all.
# When the leader ended, the others refused the certificate, and the cluster was away for two hours.
version: 1
name: clock-ahead
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, clock: {node: leader:busiest, ahead: 3s}, for: 5s}
  - {after: 1, wait: 2s, clock: {node: leader:busiest, behind: 3s}, for: 5s}
