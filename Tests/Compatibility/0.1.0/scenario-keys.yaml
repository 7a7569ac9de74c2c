# Each key and value that the reference of 0.1.0 gives a scenario, with a use of it. scenario_names.py puts the use
# into a plain scenario, and asks the program to read that.

version: {version: 1}
name: {name: other}
seed: {seed: 7}
may-stop: {may-stop: true}
banks =usual: {banks: usual}
banks =instant: {banks: instant}
subscribers bureaus: {subscribers: {bureaus: 10}}
subscribers unread: {subscribers: {unread: 10}}
subscribers =none: {subscribers: none}
windows: {windows: 2s}
windows =never: {windows: never}
traps for: {traps: {for: 85s}}
traps crash: {traps: {for: 85s, crash: true}}
gateways count: {gateways: {count: 2}}
gateways rate: {gateways: {rate: 100}}

cluster nodes: {cluster: {nodes: 3}}
cluster cities: {cluster: {cities: 3x2}}
cluster shards: {cluster: {shards: 6}}
cluster replicas: {cluster: {replicas: 5}}
cluster latency: {cluster: {latency: 30ms}}
cluster cpus: {cluster: {cpus: 0.25}}
cluster program: {cluster: {program: /bin/true}}
cluster nodes-per-machine: {cluster: {nodes: 6, cities: 3, nodes-per-machine: 2}}

load for: {load: {for: 20s}}
load rate: {load: {for: 10s, rate: 500}}
load largest-debtor: {load: {for: 10s, largest-debtor: 60%}}
load warm-up: {load: {for: 10s, warm-up: 1s}}
load steady: {load: {for: 10s, steady: 2s}}
load payments: {load: {for: 10s, payments: 1000}}
load overload: {load: {for: 10s, overload: true}}
load capacity: {load: {for: 10s, capacity: 9000}}
load seed: {load: {for: 10s, seed: 7}}
load batch: {load: {for: 10s, batch: 64}}
load connections: {load: {for: 10s, connections: 2}}
load in-flight: {load: {for: 10s, in-flight: 8}}
load per-connection: {load: {for: 10s, per-connection: 4}}
load per-shard: {load: {for: 10s, per-shard: 4}}
load rate =max: {load: {for: 10s, rate: max}}
load rate (share): {load: {for: 10s, rate: 60%}}
load rate (steps): {load: {for: 10s, rate: "2000:30s,0:5s,150%:10s,4000"}}
load stored: {load: {for: 10s, mix: transfers, stored: 1000}}
load mix =clearing: {load: {for: 10s, mix: clearing}}
load mix =transfers: {load: {for: 10s, mix: transfers}}
load credits =mix: {load: {for: 10s, credits: mix}}
load credits =inside: {load: {for: 10s, credits: inside}}
load credits =across: {load: {for: 10s, credits: across}}
load authorise =mix: {load: {for: 10s, authorise: mix}}
load authorise =always: {load: {for: 10s, authorise: always}}
load authorise =never: {load: {for: 10s, authorise: never}}

faults at: {faults: [{at: 5s, kill: 3}]}
faults for: {faults: [{at: 5s, kill: 3, for: 2s}]}
faults after: {faults: [{at: 5s, kill: 3, for: 2s}, {after: 1, kill: 2}]}
faults wait: {faults: [{at: 5s, kill: 3, for: 2s}, {after: 1, wait: 1s, kill: 2}]}
faults every: {faults: [{at: 5s, kill: 3, every: 3s, times: 2, for: 2s}]}
faults times: {faults: [{at: 5s, kill: 3, every: 3s, times: 2, for: 2s}]}
faults kill: {faults: [{at: 5s, kill: 3, for: 2s}]}
faults pause: {faults: [{at: 5s, pause: 3, for: 2s}]}
faults power-off: {faults: [{at: 5s, power-off: 3, for: 2s}]}
faults wipe: {faults: [{at: 5s, wipe: 3, for: 2s}]}
faults partition: {faults: [{at: 5s, partition: 3, for: 2s}]}
faults partition =ring: {faults: [{at: 5s, partition: ring, for: 2s}]}
faults partition clients: {faults: [{at: 5s, partition: {clients: 3}, for: 2s}]}
faults partition from: {faults: [{at: 5s, partition: {from: 1, to: [2, 3]}, for: 2s}]}
faults partition to: {faults: [{at: 5s, partition: {from: 1, to: [2, 3]}, for: 2s}]}
faults partition one-way: {faults: [{at: 5s, partition: {from: 1, to: 2, one-way: true}, for: 2s}]}
faults reset: {faults: [{at: 5s, reset: 3, for: 2s}]}
faults reset =ring: {faults: [{at: 5s, reset: ring, for: 2s}]}
faults reset clients: {faults: [{at: 5s, reset: {clients: 3}, for: 2s}]}
faults reset from: {faults: [{at: 5s, reset: {from: 1, to: [2, 3]}, for: 2s}]}
faults reset to: {faults: [{at: 5s, reset: {from: 1, to: [2, 3]}, for: 2s}]}
faults reset one-way: {faults: [{at: 5s, reset: {from: 1, to: 2, one-way: true}, for: 2s}]}
faults slow node: {faults: [{at: 5s, slow: {node: 3, delay: 50ms}, for: 2s}]}
faults slow delay: {faults: [{at: 5s, slow: {node: 3, delay: 50ms}, for: 2s}]}
faults slow bandwidth: {faults: [{at: 5s, slow: {node: 3, bandwidth: 500KB}, for: 2s}]}
faults slow clients: {faults: [{at: 5s, slow: {clients: 3, delay: 50ms}, for: 2s}]}
faults slow from: {faults: [{at: 5s, slow: {from: 1, to: 2, delay: 50ms}, for: 2s}]}
faults slow to: {faults: [{at: 5s, slow: {from: 1, to: 2, delay: 50ms}, for: 2s}]}
faults slow one-way: {faults: [{at: 5s, slow: {from: 1, to: 2, one-way: true, delay: 50ms}, for: 2s}]}
faults disk node: {faults: [{at: 5s, disk: {node: 3, slow: 20ms}, for: 2s}]}
faults disk stall: {faults: [{at: 5s, disk: {node: 3, stall: 800ms}}]}
faults disk slow: {faults: [{at: 5s, disk: {node: 3, slow: 20ms}, for: 2s}]}
faults disk full: {faults: [{at: 5s, disk: {node: 3, full: true}, for: 2s}]}
faults disk fail-write: {faults: [{at: 5s, disk: {node: 3, fail-write: 1}, for: 2s}]}
faults disk fail-sync: {faults: [{at: 5s, disk: {node: 3, fail-sync: 1}, for: 2s}]}
faults clock node: {faults: [{at: 5s, clock: {node: 3, ahead: 3s}, for: 2s}]}
faults clock ahead: {faults: [{at: 5s, clock: {node: 3, ahead: 3s}, for: 2s}]}
faults clock behind: {faults: [{at: 5s, clock: {node: 3, behind: 3s}, for: 2s}]}
faults kill =bank: {faults: [{at: 5s, kill: "bank:17", for: 2s}]}
faults kill =banks: {faults: [{at: 5s, kill: banks, for: 2s}]}
faults kill =central-bank: {faults: [{at: 5s, kill: central-bank, for: 2s}]}
faults kill =gateway: {gateways: {count: 2}, faults: [{at: 5s, kill: "gateway:1", for: 2s}]}
faults pause =gateway: {gateways: {count: 2}, faults: [{at: 5s, pause: "gateway:1", for: 2s}]}
faults day: {gateways: {count: 2}, faults: [{at: 5s, day: next, for: 2s}]}
faults lose-response: {faults: [{at: 5s, lose-response: 2, for: 2s}]}
faults lose-response =all: {faults: [{at: 5s, lose-response: all, for: 2s}]}
faults repeat-events: {faults: [{at: 5s, repeat-events: 2, for: 2s}]}
faults repeat-events =all: {faults: [{at: 5s, repeat-events: all, for: 2s}]}
faults delay-response count: {faults: [{at: 5s, delay-response: {count: 2, delay: 1s}, for: 2s}]}
faults delay-response delay: {faults: [{at: 5s, delay-response: {count: 2, delay: 1s}, for: 2s}]}
faults refuse-request count: {faults: [{at: 5s, refuse-request: {count: 2, status: 503}, for: 2s}]}
faults refuse-request status: {faults: [{at: 5s, refuse-request: {count: 2, status: 503}, for: 2s}]}
faults command node: {faults: [{at: 5s, command: {node: 3, run: "true", undo: "true"}, for: 2s}]}
faults command run: {faults: [{at: 5s, command: {node: 3, run: "true", undo: "true"}, for: 2s}]}
faults command undo: {faults: [{at: 5s, command: {node: 3, run: "true", undo: "true"}, for: 2s}]}
faults command timeout: {faults: [{at: 5s, command: {node: 3, run: "true", undo: "true", timeout: 5s}, for: 2s}]}
faults restart: {faults: [{at: 5s, restart: all}]}
faults restart node: {faults: [{at: 5s, restart: {node: all}}]}
faults restart program: {faults: [{at: 5s, restart: {node: all, program: /bin/true}}]}
faults upgrade: {faults: [{at: 5s, upgrade: all}]}
faults add-node: {faults: [{at: 5s, add-node: [Beijing, Shanghai]}]}
faults add-node city: {faults: [{at: 5s, add-node: {city: Wuhan}}]}
faults add-node count: {faults: [{at: 5s, add-node: {city: Wuhan, count: 2}}]}
faults add-node rebalance: {faults: [{at: 5s, add-node: {city: Wuhan, rebalance: false}}]}
faults rebalance: {faults: [{at: 5s, rebalance: all}]}
faults decommission: {faults: [{at: 5s, decommission: 3}]}
faults recover =replicas: {faults: [{at: 5s, wipe: [1, 2, 3], for: 2s}, {at: 9s, recover: replicas}]}
faults recover =backup: {faults: [{at: 5s, wipe: [1, 2, 3], for: 2s}, {at: 9s, recover: backup}]}

target (list): {faults: [{at: 5s, kill: [3, 4], for: 2s}]}
target all: {faults: [{at: 5s, kill: all, for: 2s}]}
target random: {faults: [{at: 5s, kill: random, for: 2s}]}
target city: {faults: [{at: 5s, kill: "city:Beijing", for: 2s}]}
target data-centre: {faults: [{at: 5s, kill: "data-centre:Beijing-A", for: 2s}]}
target data-centre (number): {faults: [{at: 5s, kill: "data-centre:2", for: 2s}]}
target leader: {faults: [{at: 5s, kill: "leader:7", for: 2s}]}
target leader:directory: {faults: [{at: 5s, kill: "leader:directory", for: 2s}]}
target leader:busiest: {faults: [{at: 5s, kill: "leader:busiest", for: 2s}]}
target follower: {faults: [{at: 5s, kill: "follower:7", for: 2s}]}
target machine: {cluster: {cities: 3, nodes: 6, nodes-per-machine: 2}, faults: [{at: 5s, kill: "machine:m1"}]}

expect availability: {expect: {availability: 99%}}
expect p99: {expect: {p99: 5s}}
expect credits: {expect: {credits: 10s}}
expect collapse: {expect: {collapse: never}}
expect outage: {expect: {kill: {outage: 5s}}, faults: [{at: 5s, kill: 3, for: 2s}]}
expect recovery: {expect: {kill: {recovery: 5s}}, faults: [{at: 5s, kill: 3, for: 2s}]}
expect kill gateway:
  {gateways: {count: 2}, expect: {kill gateway: {outage: 5s}}, faults: [{at: 5s, kill: "gateway:1"}]}
expect pause gateway:
  {gateways: {count: 2}, expect: {pause gateway: {outage: 5s}}, faults: [{at: 5s, pause: "gateway:1"}]}
expect kill bank:
  {expect: {kill bank: {outage: 5s}}, faults: [{at: 5s, kill: "bank:17"}]}
expect kill central-bank:
  {expect: {kill central-bank: {outage: 5s}}, faults: [{at: 5s, kill: central-bank}]}
