# as single-80k, and the debtor's bank authorises each payment
version: 1
name: authorised-80k
cluster: {nodes: 3, shards: 6}
load: {rate: 80000, connections: 16, authorise: always, warm-up: 5s, for: 20s}
banks: instant
