#!/usr/bin/env bash
# Runs the checks of a change, in slices, and ends with the result and the time of each step.
#
#   verify.sh            all slices
#   verify.sh SLICE...   these slices
#   verify.sh --list     prints the names of the slices
#   verify.sh --choose   prints the slice that CI runs after `base`
set -euo pipefail
cd "$(dirname "$0")/.."

# The slices besides `base`, each with the paths for whose change it is the best check.
declare -A paths=(
    [simulation]='Sources/(Core|Verification)/|Tests/(Mutations|SimulationTests)/|scripts/mutations'
    [nodes]='Sources/(Operations|Lab/Supervisor|Services/Node)/|Tests/ClusterTests/|cluster/(systemd|compose)/'
    [payments]='Sources/(Clearing/(Settlement|Codes|FX|Products|TestAccounts)|Lab/SimulatedBanks)/'
    [timed]='Sources/(Network|Lab/Workload|Lab/Experiments/(Bench|Capacity))/'
    [examples]='Sources/CLI/'
    [chaos]='Sources/(Support/Faults|Lab/Experiments/(Books|Chaos|Runner))/|cluster/scenarios/|scripts/chaos'
    [gateway]='Gateway|gateway|Cards|Judges/card|Support/SQL/|openapi'
    [integration]='Experiments/Program/|docs/examples/|scenarios/integration|Judges/(integration|shoppers)|GatewayFault'
    [conformance]='ISO20022|Judges/conformance'
    [fuzz]='Tests/Fuzzer/|scripts/fuzz|Support/Text/(JSON|CSV)|XMLReader|CardMessage|FrameDecoder'
    [oversight]='Oversight|oversight|ArchiveRows|Judges/spark'
    [monitoring]='Console|console|monitoring|Metrics|Judges/(site-)?browser|scripts/(site/|docs)'
    [upgrade]='ClusterVersion|Tests/NextVersion/|[Uu]pgrade|Workspace\+Programs'
    [release]='^VERSION|scripts/(release|man-pages|debian/|image)|Dockerfile'
    [library]='Sources/Client/|Tests/Consumer/|Package\.swift'
)
mapfile -t others < <(printf '%s\n' "${!paths[@]}" | sort)

# The tests with real processes, as patterns for their ids. `nodes` has all that no other slice has.
essential='commandsOfAPage|/(RealProcesses|(Help|Command|Option|Backup|Disk)Tests)\.swift'
failover='/FailoverTests\.swift'
timed='\.TimedProcesses/'
examples='/(Example|DemoTerminal)Tests\.swift'
payments='/(Agreement|Bank|Block|Card|Code|Directory|Exchange|Export|Gateway\w+|PlantedLoad|Purchase|Settlement'
payments+='|Subscription|Wallet)Tests\.swift'
processes() { scripts/swift.sh test Cluster "$@"; }

run_slice() {
    case $1 in
        base)
            step lint scripts/lint.sh
            step build make build
            step 'the site and its links' make docs
            step 'unit tests' make test
            step 'README, tutorial, help, lost disks' processes --filter "$essential" --skip "$timed"
            step 'the page "Test your integration"' Tests/Judges/integration-page.sh
            step 'failover under load' processes --filter "$failover" --jobs 1
            step 'simulated worlds' scripts/sim.sh --from "$(first_seed)" --count 100
            step microbenchmarks scripts/microbench.sh
            step 'two scenarios' scripts/chaos.sh leader-killed-under-load city-power-loss-at-peak
            ;;
        simulation)
            step 'tests of the simulator' scripts/swift.sh test Simulation
            step mutations scripts/mutations.py run
            step 'worlds with two versions' scripts/mutations.py upgrades --count 200
            ;;
        nodes) step 'real nodes and their operation' processes --skip "$essential|$timed|$examples|$payments" ;;
        payments) step 'products on real clusters' processes --filter "$payments" --skip "$timed" ;;
        timed) step 'tests that need the whole machine' processes --filter "$timed" --skip "$failover" --jobs 1 ;;
        examples) step 'examples of the help, and the demo' processes --filter "$examples" --skip "$essential" ;;
        chaos)
            step 'scenarios and random faults' scripts/chaos.sh asymmetric-partition gateways-killed city-moves \
                two-disks-lost all-cities-lost random
            ;;
        gateway)
            step 'PostgreSQL, schemathesis, Chromium' Tests/Judges/gateway-test.sh
            step 'the card link and pyiso8583' Tests/Judges/card-test.sh
            ;;
        integration) step 'the examples and three bugs under chaos' Tests/Judges/integration.sh ;;
        conformance) skip_code=77 step 'ISO 20022 samples (SUANPAN_TEST_DATA)' Tests/Judges/conformance.sh ;;
        fuzz) step 'the parsers under libFuzzer' scripts/fuzz.sh ;;
        oversight)
            step "the regulator's story" scripts/oversight.sh
            step 'the rules on Spark' Tests/Judges/spark-test.sh
            ;;
        monitoring)
            step 'the console in Chromium' scripts/with-console.sh Tests/Judges/browser.py
            step 'the site in Chromium' Tests/Judges/site-browser.py
            step 'alerts in Prometheus' Tests/Judges/monitoring-test.sh
            ;;
        upgrade) step 'forth, back, forth, and an upgrade' scripts/upgrade-test.sh ;;
        library) step 'the library in another package' scripts/library-test.sh ;;
        release)
            step 'archive, package and symbols' scripts/release.sh
            step 'package and demo in a bare Debian' scripts/release-test.sh
            step 'the image in Podman' scripts/image-test.sh
            ;;
    esac
}

# The seeds follow from the sources that the simulator runs. So a change of other files cannot draw a failing world.
first_seed() {
    local hash
    hash=$(find Sources/Core Sources/Client/ClientCore Sources/Clearing/Settlement \
        Sources/Verification/{Audit,Simulation} -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum)
    echo $((16#${hash:0:8} * 1000 + 1))
}

# Prints the slice that covers most paths of the change: the commits that origin/main lacks, or else the last commit
# and those of the three hours before it. If no slice covers any, the commit's hash chooses one.
choose() {
    local changed time commit best count most=0
    changed=$(git diff --name-only origin/main...HEAD 2>/dev/null || true)
    if [ -z "$changed" ] && time=$(git log -1 --format=%ct 2>/dev/null); then
        changed=$(git log --since="@$((time - 3 * 3600))" --name-only --format= | sort -u)
    fi
    commit=$(git rev-parse --short=7 HEAD 2>/dev/null || echo 0)
    best=${others[16#$commit % ${#others[@]}]}
    for slice in "${others[@]}"; do
        count=$(grep -cE "${paths[$slice]}" <<<"$changed" || true)
        if ((count > most)); then best=$slice most=$count; fi
    done
    echo "$best"
}

row() { printf '%-12s %-40s %-8s %3d:%02d' "$1" "$2" "$3" $(($4 / 60)) $(($4 % 60)); }

# Usage: [skip_code=N] step TITLE COMMAND... With the exit code N, the command says that it lacks its data.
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
    --list) printf '%s\n' base "${others[@]}"; exit ;;
    --choose) choose; exit ;;
    '') set -- base "${others[@]}" ;;
esac
for slice; do
    if [ "$slice" != base ] && [ -z "${paths[$slice]:-}" ]; then
        echo "there is no slice '$slice'. Choose from: base ${others[*]}" | fold --spaces >&2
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
