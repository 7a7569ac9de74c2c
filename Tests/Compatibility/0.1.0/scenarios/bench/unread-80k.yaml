# as single-80k, and 10 subscribers to all payments read nothing
version: 1
name: unread-80k
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, warm-up: 5s, for: 20s}
subscribers: {unread: 10}
