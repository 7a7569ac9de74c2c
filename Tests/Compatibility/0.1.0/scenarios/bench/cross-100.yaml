# as batch-max, every credit crosses shards, over all creditors
version: 1
name: cross-100
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 16, batch: 8000, per-shard: 4, credits: across, warm-up: 5s, for: 20s}
