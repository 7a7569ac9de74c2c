# `make demo` and `make test` are enough by themselves on a fresh machine. Only `fix` and `golden` write to the sources.
.PHONY: help demo oversight build check test verify sim microbench lint fix golden docs install release clean
MAKEFLAGS += --no-print-directory

# On another system the scripts may not even start, so make itself gives this advice. $(nothing) keeps a
# backslash from joining two lines.
define advice
Suanpan runs only on Linux. This command runs it in Docker, and keeps the
build for the next time, in the volume suanpan-build:

docker run --rm --init --interactive --tty --workdir /suanpan \$(nothing)
    --volume "$$PWD:/suanpan" --volume suanpan-build:/suanpan/.build \$(nothing)
    swift:6.3-bookworm \$(nothing)
    sh -c 'scripts/build/prerequisites.sh make:make && make $(strip $(or $(MAKECMDGOALS),demo) $(MAKEOVERRIDES))'

endef
ifneq ($(shell uname -s),Linux)
$(info $(advice))
$(error this system is $(shell uname -s))
endif

help: ## lists these targets
	@awk -F ':.*## ' '/^[a-z]+:/ { printf "make %-11s %s\n", $$1, $$2 }' Makefile

# `make demo ARGUMENTS=--keep` leaves its files in .build/demo.
demo: build ## failover, peak, settlement and audit; CONSOLE=1 in a browser
	@.build/release/suanpan demo $(if $(CONSOLE),--console) $(ARGUMENTS)

oversight: ## finds, traces and blocks a mule ring on a cluster of its own
	@Tests/System/oversight.sh

build: ## builds .build/release/suanpan
	@scripts/build/build.sh

check: ## one test target in a debug build: T=Ledger [F=name]
	@scripts/build/swift.sh --debug test '$(T)' --filter '$(value F)'

test: ## all tests that need no cluster
	@scripts/check/test.sh

verify: ## all checks of CI, or one slice of them: SLICE=gateway
	@scripts/check/verify.sh $(SLICE)

sim: ## 200 simulated worlds, or ARGUMENTS="--seed 7 --verbose"
	@scripts/check/sim.sh $(ARGUMENTS)

microbench: ## instructions and copied bytes per payment, against their budgets
	@scripts/measure/microbench.sh

lint: ## checks formatting, scripts, mutations, workflow and chart
	@scripts/check/lint.sh

fix: ## formats the sources
	@scripts/check/fix.sh

golden: ## rewrites the golden screens, commands.md and metrics.md
	@scripts/check/golden.sh

docs: ## builds the documentation as a site, in .build/site
	@scripts/docs/docs.sh

install: ## installs the program in PREFIX (/usr/local), below DESTDIR if it is set
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' scripts/release/install.sh

release: ## an archive and a Debian package that need no Swift, in .build/dist
	@scripts/release/release.sh

clean: ## deletes all builds
	@scripts/build/clean.sh
