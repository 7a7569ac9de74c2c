# All disks are replaced, one after the other.
# An operator replaces each as soon as the one before is ready. Afterwards no original disk is left. If a node is called
# ready before it has all old entries, these are permanently lost, and the audit misses them.
version: 1
name: three-disks-replaced
cluster: {nodes: 3, shards: 6}
faults:
  - {at: 5s, wipe: 1, for: 100ms}
  - {after: 1, wipe: 2, for: 100ms}
  - {after: 2, wipe: 3, for: 100ms}
