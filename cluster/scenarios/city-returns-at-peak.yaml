# The trouble begins when a city comes back: its catch-up can tip a busy cluster into a metastable failure (Bronson and
# others, HotOS 2021).
version: 1
name: city-returns-at-peak
cluster: {sites: 3x2, shards: 12}
load: {rate: 70%, warmUp: 2s, for: 20s}
faults:
  - {at: 5s, powerOff: site:Shenzhen, for: 8s}
expect: {collapse: never}
