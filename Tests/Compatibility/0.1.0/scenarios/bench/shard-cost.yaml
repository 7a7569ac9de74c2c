# authorised payments at full speed; with several --shards, what more shards cost
version: 1
name: shard-cost
cluster: {nodes: 3, cities: 3, shards: 6}
load: {rate: max, in-flight: 16384, connections: 3, authorise: always, warm-up: 5s, for: 20s}
banks: instant
