# one payment per request, 16 connections, maximum throughput
version: 1
name: single-max
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 16, warm-up: 5s, for: 20s}
