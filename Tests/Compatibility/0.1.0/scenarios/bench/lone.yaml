# one payment in flight: the latency of one payment
version: 1
name: lone
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 3, in-flight: 1, warm-up: 5s, for: 20s}
