# as batch-max, and the debtor's bank authorises each payment
version: 1
name: authorised-max
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 16, batch: 8000, per-shard: 4, authorise: always, warm-up: 5s, for: 20s}
banks: instant
