# 'suanpan demo' first measures the machine, with a fifth more than the peak. Banks authorise every payment. There are
# no refunds, so that the ledger's room for them is left to the other two loads.
version: 1
name: trial
load: {rate: 96000, mix: transfers, authorise: always, batch: 64, warmUp: 1s, for: 2s}
