# Three nodes become six at peak load.
# Singles' Day: the load is at its peak, and only now the new machines arrive. The service must not collapse meanwhile.
version: 1
name: growth-at-peak
cluster: {nodes: 3, shards: 6}
load: {rate: 70%, warm-up: 2s}
faults:
  - {at: 5s, add-node: [Beijing, Shanghai, Shenzhen]}
expect: {collapse: never}
