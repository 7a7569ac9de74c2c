# as single-80k, and 10 service bureaus receive all notifications
version: 1
name: subscribed-80k
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, warm-up: 5s, for: 20s}
subscribers: {bureaus: 10}
