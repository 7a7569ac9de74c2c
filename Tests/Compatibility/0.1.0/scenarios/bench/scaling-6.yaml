# authorised payments at full speed on six nodes with 0.2 cores each; needs root
version: 1
name: scaling-6
cluster: {nodes: 6, cities: 3, shards: 12, cpus: 0.2}
load: {rate: max, in-flight: 16384, connections: 6, authorise: always, warm-up: 5s, for: 20s}
banks: instant
