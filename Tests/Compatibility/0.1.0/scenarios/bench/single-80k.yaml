# one payment per request, 16 connections, 80,000 TPS, open loop
version: 1
name: single-80k
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, warm-up: 5s, for: 20s}
