# 'suanpan demo' first measures the machine, with a fifth more than the peak.
version: 1
name: trial
load: {rate: 96000, mix: clearing, batch: 256, warmUp: 1s, for: 2s}
