# The peak of 'suanpan demo', and its cluster.
version: 1
name: midnight
cluster: {sites: 3x1, shards: 6}
load: {rate: 80000, mix: clearing, batch: 256, warmUp: 1s, for: 8s}
