# 64 payments per request, 32 connections, one request in flight on each
version: 1
name: batch-64
cluster: {nodes: 3, shards: 6}
load: {rate: max, connections: 32, batch: 64, in-flight: 2048, per-connection: 1, warm-up: 5s, for: 20s}
