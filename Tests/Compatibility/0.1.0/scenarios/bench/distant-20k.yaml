# three cities, 30 ms apart
version: 1
name: distant-20k
cluster: {cities: 3, shards: 6, latency: 30ms}
load: {rate: 20000, connections: 16, warm-up: 5s, for: 20s}
