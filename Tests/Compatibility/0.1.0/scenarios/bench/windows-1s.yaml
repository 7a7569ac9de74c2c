# as single-80k, and every second a settlement window closes and is settled
version: 1
name: windows-1s
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, warm-up: 5s, for: 20s}
windows: 1s
