# A city is cut off from the other two.
# GitHub, October 2018: a data centre lost its connection to the others for 43 seconds. Afterwards both sides had writes
# that the other side did not have. The repair took 24 hours.
version: 1
name: city-partitioned
cluster: {cities: 3x2, shards: 12}
faults:
  - {at: 5s, partition: city:Beijing, for: 10s}
