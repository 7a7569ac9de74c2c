# the same with one shard, as for a single debtor
version: 1
name: distant-100k
cluster: {cities: 3, shards: 1, latency: 30ms}
load: {rate: 100000, connections: 16, warm-up: 5s, for: 20s}
