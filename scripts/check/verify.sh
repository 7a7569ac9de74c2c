#!/usr/bin/env bash
# Runs the checks of a change, in slices, and ends with the result and the time of each step.
#
#   verify.sh            all slices
#   verify.sh SLICE...   these slices
#   verify.sh --list     prints the names of the slices
set -euo pipefail
cd "$(dirname "$0")/../.."

slices=(
    base nodes payments examples timed simulation sanitizers chaos integration gateway fuzz conformance oversight
    monitoring site upgrade library power-cut machines release unstable
)

# The tests with real processes, as patterns for their ids. `nodes` has all that no other slice has.
essential='commandsOfThePagesForNewcomers|/(RealProcesses|(Help|Command|Option|Backup|Disk)Tests)\.swift'
failover='/FailoverTests\.swift'
timed='\.TimedProcesses/'
examples='/(Example|ExperimentExample|DemoTerminal)Tests\.swift'
payments='/(Agreement|Bank|Block|Card|Code|Directory|Exchange|Export|Gateway\w+|PaidOnce|PlantedLoad|Purchase'
payments+='|Settlement|Subscription|Wallet)Tests\.swift'
processes() { scripts/build/swift.sh test Cluster "$@"; }

run_slice() {
    case $1 in
        base)
            step lint scripts/check/lint.sh
            step build make build
            # One build of all tests keeps every core busy. The steps below would compile large modules one at a time.
            step 'build of the tests' scripts/build/swift.sh build --product suanpanPackageTests
            step 'unit tests' make test
            step 'README, tutorial, help, lost disks' processes --filter "$essential" --skip "$timed"
            step 'the page "Test your integration"' Tests/Judges/integration-page.sh
            step 'failover under load' processes --filter "$failover" --jobs 1
            step 'simulated worlds' scripts/check/sim.sh --from "$(first_seed)" --count 100
            step microbenchmarks scripts/measure/microbench.sh
            step 'three scenarios' Tests/System/chaos.sh leader-killed-under-load city-power-loss-at-peak kills-at-peak
            step 'the build scripts' Tests/System/build-test.sh
            step 'the lint of scripts' Tests/System/lint-test.sh
            # The steps above have compiled every module.
            step 'no warning of the compiler' scripts/check/check-warnings.py
            ;;
        simulation)
            step 'tests of the simulator' scripts/build/swift.sh test Simulation
            step mutations scripts/check/mutations.py run
            step 'worlds that upgrade from version 1' scripts/check/mutations.py upgrades 1 --count 300
            step 'worlds that upgrade to the invented version' scripts/check/mutations.py upgrades 2 --count 100
            ;;
        sanitizers)
            step AddressSanitizer scripts/build/swift.sh --asan test Sanitizer,Wire,Ledger,LogStore,TLS,Client,Workload
            # The client's random faults run on one thread, so they have no races. They would take many minutes here.
            step ThreadSanitizer scripts/build/swift.sh --tsan test Sanitizer,Node,Client,Workload \
                --skip RandomFaultTests
            ;;
        nodes) step 'real nodes and their operation' processes --skip "$essential|$timed|$examples|$payments" ;;
        payments) step 'products on real clusters' processes --filter "$payments" --skip "$timed" ;;
        timed) step 'tests that need the whole machine' processes --filter "$timed" --skip "$failover" --jobs 1 ;;
        examples)
            step 'examples of the help, and the demo' processes --filter "$examples" --skip "$essential"
            step 'names and examples of 0.1.0' Tests/System/compatibility-test.sh
            step 'what 0.1.0 has stored' Tests/System/stored-test.sh
            step 'make install, and its demo' Tests/System/install-test.sh
            ;;
        chaos)
            step 'scenarios and random faults' Tests/System/chaos.sh asymmetric-partition gateways-killed city-moves \
                two-disks-lost all-cities-lost random
            step 'scenarios that must not collapse' Tests/System/chaos.sh city-returns-at-peak long-disk-stall overload
            step 'a ramp to the peak' Tests/System/chaos.sh busiest-night
            step 'a slow majority' Tests/System/chaos.sh slow-quorum full-links
            ;;
        gateway)
            step 'PostgreSQL, schemathesis, Chromium' Tests/Judges/gateway-test.sh
            step 'the card link and pyiso8583' Tests/Judges/card-test.sh
            ;;
        integration) step 'the examples and planted bugs in traps' Tests/Judges/integration.py ;;
        conformance) skip_code=77 step 'ISO 20022 samples (SUANPAN_TEST_DATA)' Tests/Judges/conformance.sh ;;
        fuzz) step 'the parsers under libFuzzer' scripts/check/fuzz.sh ;;
        oversight)
            step "the regulator's story" Tests/System/oversight.sh
            step 'the rules on Spark' Tests/Judges/spark-test.sh
            ;;
        monitoring)
            step 'the console in Chromium' Tests/Harness/with-console.sh Tests/Judges/browser.py
            step 'alerts and dashboard in Prometheus' Tests/Judges/monitoring-test.sh
            ;;
        site)
            step 'the site and its links' make docs
            step 'the site in Chromium' Tests/Judges/site-browser.py
            ;;
        upgrade) step 'forth, back, forth, and an upgrade' Tests/System/upgrade-test.sh ;;
        library) step 'the library in another package' Tests/System/library-test.sh ;;
        power-cut)
            for system in ext4 xfs; do
                skip_code=77 step "$system: seven cuts lose nothing" Tests/Judges/power-cut.sh $system cuts
                skip_code=77 step "$system: without syncs, a cut loses data" Tests/Judges/power-cut.sh $system controls
            done
            ;;
        machines)
            skip_code=77 step 'Ansible: a test cluster' Tests/System/machines-test.sh --build staging
            skip_code=77 step 'Ansible: production' Tests/System/machines-test.sh production
            skip_code=77 step 'Docker and Compose' Tests/System/machines-test.sh docker
            ;;
        release)
            step 'archive, package and symbols' scripts/release/release.sh
            step 'package and demo in a bare Debian' Tests/System/release-test.sh
            step 'the image in Podman' Tests/System/image-test.sh
            ;;
        unstable) step 'demo and tests in a bare Debian unstable' Tests/System/unstable-test.sh ;;
    esac
}

# The seeds follow from the sources that the simulator runs. So a change of other files cannot draw a failing world.
first_seed() {
    local hash
    hash=$(find Sources/Core Sources/Client/ClientCore Sources/Clearing/Settlement \
        Sources/Verification/{Audit,Simulation} -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum)
    echo $((16#${hash:0:8} * 1000 + 1))
}

row() { printf '%-12s %-40s %-8s %3d:%02d' "$1" "$2" "$3" $(($4 / 60)) $(($4 % 60)); }

# Usage: [skip_code=N] step TITLE COMMAND... With the exit code N, the command says that it cannot run here.
step() {
    local start=$SECONDS code=0 result
    printf '\n%(%T)T  %s: %s\n' -1 "$slice" "$1"
    "${@:2}" || code=$?
    case $code in
        0) result=passed ;;
        "${skip_code:-}") result=skipped ;;
        *) result=FAILED verdict=FAILED ;;
    esac
    if [ $result = passed ] && [ "$verdict" = skipped ]; then verdict=passed; fi
    summary+=("$(row "$slice" "$1" $result $((SECONDS - start)))")
    echo "${summary[-1]}"
}

case ${1:-} in
    --list) printf '%s\n' "${slices[@]}"; exit ;;
    '') set -- "${slices[@]}" ;;
esac
for slice; do
    if ! grep -qxF -e "$slice" <(printf '%s\n' "${slices[@]}"); then
        echo "there is no slice '$slice'. Choose from: ${slices[*]}" | fold --spaces >&2
        exit 64
    fi
done

trap 'exit 130' INT
summary=()
verdict=skipped
for slice; do run_slice "$slice"; done
printf '\n%-12s %-40s %-8s %6s\n' slice step result min:s
printf '%s\n' "${summary[@]}" "$(row total '' $verdict $SECONDS)"
[ $verdict != FAILED ]
