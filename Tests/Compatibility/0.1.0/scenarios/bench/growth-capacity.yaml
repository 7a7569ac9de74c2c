# as single-max with 0.2 cores a node, before and after three more join; needs root
version: 1
name: growth-capacity
cluster: {nodes: 3, shards: 12, cpus: 0.2}
load: {rate: max, connections: 18, warm-up: 5s, for: 20s}
faults:
  - {at: 5s, add-node: [Beijing, Shanghai, Shenzhen]}
