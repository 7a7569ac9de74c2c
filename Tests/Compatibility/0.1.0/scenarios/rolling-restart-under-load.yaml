# All nodes restart, one after the other.
# palantir/atlasdb#4207: at each rolling restart, clients waited long for a new leader, because the old one stopped
# without handing over.
version: 1
name: rolling-restart-under-load
cluster: {nodes: 3, shards: 6}
load: {rate: 10000}
faults:
  - {at: 5s, restart: all}
