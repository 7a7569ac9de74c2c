# a step from 20,000 to 80,000 TPS
version: 1
name: step
cluster: {nodes: 3, shards: 6}
load: {rate: "20000:10s,80000:20s", connections: 16, warm-up: 5s, steady: 10s}
