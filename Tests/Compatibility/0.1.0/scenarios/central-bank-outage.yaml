# The central bank stops settling windows.
# TARGET2, October 2020: the settlement system of the euro area was down for ten hours. Here no window is settled for
# six seconds. Payments must go on meanwhile, and every window must be settled afterwards.
version: 1
name: central-bank-outage
cluster: {nodes: 3, shards: 6}
windows: 1s
faults:
  - {at: 5s, kill: central-bank, for: 6s}
expect: {kill central-bank: {outage: 1s, recovery: 10s}}
