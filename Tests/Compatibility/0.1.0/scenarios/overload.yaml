# Payers send twice what the cluster can carry.
# It has to shed the excess early, and serve the rest. Then the load falls to half of the capacity, and the cluster has
# to recover.
version: 1
name: overload
cluster: {nodes: 3, shards: 6}
load: {rate: "200%:30s,50%:7s", connections: 16, authorise: always, warm-up: 3s}
banks: instant
expect: {collapse: never}
