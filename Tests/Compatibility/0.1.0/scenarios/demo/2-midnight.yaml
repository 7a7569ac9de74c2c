# The peak of 'suanpan demo', and its cluster. In the middle of it, a city loses power and comes back.
version: 1
name: midnight
cluster: {cities: 3, shards: 6}
load: {rate: 80000, mix: clearing, batch: 256, warm-up: 1s, steady: 4s, for: 16s}
faults:
  - {at: 4s, power-off: city:Shenzhen, for: 4s}
