# 'suanpan demo' first measures the machine, with half as much again as the peak.
version: 1
name: trial
load: {rate: 120000, mix: clearing, batch: 256, warm-up: 1s, for: 2s}
