# 8,000 payments per request, 4 requests in flight per shard
version: 1
name: batch-max
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 16, batch: 8000, per-shard: 4, warm-up: 5s, for: 20s}
