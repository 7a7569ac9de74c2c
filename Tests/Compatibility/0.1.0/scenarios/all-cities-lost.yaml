# All disks are lost, and a backup is restored.
# The last second or two of payments are lost; subscribers must be told, and settlement must go on.
version: 1
name: all-cities-lost
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 6s, wipe: all, for: 100ms}
  - {at: 8s, recover: backup}
