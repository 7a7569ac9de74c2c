# A city catches up at peak load after a blackout.
# The trouble begins when a city comes back: its catch-up can tip a busy cluster into a metastable failure (Bronson and
# others, HotOS 2021).
version: 1
name: city-returns-at-peak
cluster: {cities: 3x2, shards: 12}
load: {rate: 70%, warm-up: 2s, for: 20s}
faults:
  - {at: 5s, power-off: city:Shenzhen, for: 8s}
expect: {collapse: never}
