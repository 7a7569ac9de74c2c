# A new city replaces an old one under load.
# TSB, April 2018: the bank moved its customers to a new platform over a weekend, and many could not pay for weeks.
version: 1
name: city-moves
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, add-node: {city: Chengdu, count: 2, rebalance: false}}
  - {after: 1, rebalance: all}
  - {after: 2, decommission: city:Shenzhen}
