# `make demo` and `make test` are enough by themselves on a fresh machine; `make verify` never writes to the sources.
.PHONY: demo test test-clusters verify sim sweep soak chaos trials console-test monitoring-test microbench
.PHONY: spark-test oversight-score card-test kubernetes-test
.PHONY: gateway-test oversight conformance bench docs lint fix build release clean

# `make demo CONSOLE=1` also shows the cluster in the browser, and keeps it until Ctrl-C.
# `make demo ARGUMENTS=--keep` leaves its files in .build/demo.
demo: build
	@.build/release/suanpan demo $(if $(CONSOLE),--console) $(ARGUMENTS)

# The tests that need no other process.
test:
	@scripts/test.sh

# Simulated clusters with known bugs, and clusters of real processes: about 25 minutes the first time.
test-clusters:
	@scripts/test-clusters.sh

verify: lint test test-clusters sim microbench

# 200 worlds drawn from seeds 1 to 200. `make sim ARGUMENTS="--seed 7 --verbose"` for one, and
# `make sim ARGUMENTS="--scenario FILE"` for the faults of a scenario.
sim:
	@scripts/sim.sh $(ARGUMENTS)

# Ten thousand worlds: 30 to 60 minutes on two cores.
# `make sweep ARGUMENTS="--count 6 --standard --workers 1"` tells the simulator's speed.
sweep:
	@scripts/soak.sh --count 10000 $(ARGUMENTS)

# New worlds until Ctrl-C.
soak:
	@scripts/soak.sh --forever --from "$$(date +%s)000" $(ARGUMENTS)

# Breaks real clusters under load, and checks every payment: three minutes on two cores.
chaos:
	@scripts/chaos.sh

# Uses the console in a real Chromium: pays, starts a load, stops a bank, kills a node, and heals the cluster. If
# something fails, .build/console has a picture of the page. `scripts/screenshot.sh FILE` takes the README's picture.
console-test:
	@scripts/with-console.sh scripts/browser.py

# Tries every alert with Prometheus' own tools. Then a Prometheus watches real clusters that break. As root, this
# installs Debian's package, which also starts a Prometheus of its own.
monitoring-test:
	@scripts/monitoring-test.sh

# Lets schemathesis, Python, Chromium and a real PostgreSQL judge the gateway.
gateway-test:
	@scripts/gateway-test.sh

# Starts a Kubernetes, installs the chart, disturbs it under load, and checks every payment: 20 minutes, as root.
# `make kubernetes-test IMAGE=REGISTRY/suanpan:TAG` uses the Kubernetes of KUBECONFIG.
kubernetes-test:
	@IMAGE="$(if $(filter command line,$(origin IMAGE)),$(IMAGE))" scripts/kubernetes-test.sh

# The regulator's story on a cluster of its own: load, export, and a mule ring that is found, traced and blocked.
oversight:
	@scripts/oversight.sh

# An issuer written with pyiso8583 judges the card link, while the link and leaders are killed. PAYMENTS=10000 for more.
card-test:
	@scripts/card-test.sh

# Sends other people's ISO 20022 messages to a real cluster; xmllint judges what it writes. Needs SUANPAN_TEST_DATA.
conformance:
	@scripts/conformance.sh

# Runs the risk rules on DuckDB and on Spark, and compares their alerts. Downloads PySpark.
spark-test:
	@scripts/spark-test.sh

# Replays public laundering data through real clusters, and prints precision and recall. Needs SUANPAN_TEST_DATA.
oversight-score:
	@scripts/oversight-score.sh $(ARGUMENTS)

# Settles windows on one real cluster while its leaders and the settlement are killed: 50 runs with a new seed.
# `make trials ARGUMENTS="10 7"` makes ten runs with seed 7.
trials:
	@scripts/settlement-trials.sh $(ARGUMENTS)

# Instructions per payment of single mechanisms, against their limits.
microbench:
	@scripts/microbench.sh

# `make bench ARGUMENTS="--case lone --json" > lone.json` for some of it.
bench:
	@scripts/bench.sh $(ARGUMENTS)

# Rewrites the references that are generated from the code: commands and metrics.
docs:
	@scripts/docs.sh

lint:
	@scripts/lint.sh

fix:
	@scripts/fix.sh

build:
	@scripts/build.sh

# An archive for machines without Swift: .build/suanpan-VERSION-linux-ARCH.tar.gz
release:
	@scripts/release.sh

clean:
	@scripts/clean.sh
