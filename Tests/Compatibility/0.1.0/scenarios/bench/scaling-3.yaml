# authorised payments at full speed on three nodes with 0.2 cores each; needs root
version: 1
name: scaling-3
cluster: {nodes: 3, cities: 3, shards: 12, cpus: 0.2}
load: {rate: max, in-flight: 8192, connections: 3, authorise: always, warm-up: 5s, for: 20s}
banks: instant
