# A city's links turn slow, and keep breaking.
# Visa, June 2018: a switch in one of two data centres failed only in part. The broken side still sent messages to the
# other one, and slowed it down. 5.2 million payments failed in ten hours.
version: 1
name: city-grey-failure
cluster: {cities: 3x2, shards: 12}
faults:
  - {at: 5s, slow: {node: city:Beijing, delay: 100ms, bandwidth: 500KB}, for: 8s}
  - {at: 8s, reset: city:Beijing, for: 2s}
