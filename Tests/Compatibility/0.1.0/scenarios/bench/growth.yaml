# 5 million payments, then at 20,000 TPS three nodes become six, and three others
version: 1
name: growth
cluster: {nodes: 3, shards: 12}
load: {mix: transfers, stored: 5000000, rate: 20000, warm-up: 10s, steady: 20s}
subscribers: {bureaus: 2}
faults:
  - {at: 20s, add-node: [Beijing, Shanghai, Shenzhen]}
  - {after: 1, decommission: [1, 2, 3]}
