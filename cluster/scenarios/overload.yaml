# Twice as many payments come as the cluster can carry. It has to shed the excess early, and serve the rest.
version: 1
name: overload
cluster: {nodes: 3, shards: 6}
load: {rate: 200%, connections: 16, authorise: always, warmUp: 3s, for: 30s}
banks: instant
expect: {collapse: never}
