# authorised payments at full speed on nine nodes with 0.2 cores each; needs root
version: 1
name: scaling-9
cluster: {nodes: 9, cities: 3, shards: 12, cpus: 0.2}
load: {rate: max, in-flight: 24576, connections: 9, authorise: always, warm-up: 5s, for: 20s}
banks: instant
