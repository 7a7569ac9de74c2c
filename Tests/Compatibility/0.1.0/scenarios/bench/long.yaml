# 50 million payments as batch-max; needs 32 GB of disk
version: 1
name: long
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 16, batch: 8000, per-shard: 4, payments: 50000000}
