# a step from 20,000 to 80,000 TPS
version: 1
name: step
cluster: {nodes: 3, shards: 6}
load: {from: 20000, rate: 80000, connections: 16, warm-up: 5s, steady: 10s, for: 30s}
