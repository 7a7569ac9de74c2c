# A node dies while the links are full.
# They carry about two thirds of the load. Votes must get through, and the payments that do not fit must be refused.
version: 1
name: full-links
cluster: {nodes: 3, shards: 12}
load: {rate: 2000, overload: true}
faults:
  - {at: 5s, slow: {node: 1, bandwidth: 270KB}, for: 30s}
  - {at: 5s, slow: {from: 2, to: 3, bandwidth: 270KB}, for: 30s}
  - {at: 12s, kill: 3, for: 23s}
expect: {kill: {outage: 5s}, slow: {outage: 5s}, p99: 5s}
