# as batch-max, no credit crosses shards, over all creditors
version: 1
name: cross-0
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 16, batch: 8000, per-shard: 4, credits: inside, warm-up: 5s, for: 20s}
