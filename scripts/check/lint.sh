#!/usr/bin/env bash
# Checks formatting, mutations and scripts, and also the workflows and the chart if actionlint and Helm can be had.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh python3:python3
scripts/check/mutations.py check
scripts/check/lint-scripts.sh
# Helm cannot read the version from another file.
for key in version appVersion; do
    grep -qxF "$key: $(<VERSION)" cluster/helm/Chart.yaml \
        || { echo "cluster/helm/Chart.yaml: $key differs from the file VERSION: run 'make fix'" >&2; exit 1; }
done
if ! command -v actionlint >/dev/null && command -v micromamba >/dev/null; then
    PATH=$PATH:$(scripts/build/kubernetes-tools.sh actionlint actionlint)
fi
if command -v actionlint >/dev/null; then
    actionlint .github/workflows/*.yml
else
    echo "skipped: the workflows' lint needs actionlint or micromamba"
fi
if ! command -v helm >/dev/null && command -v micromamba >/dev/null; then
    PATH=$(scripts/build/kubernetes-tools.sh helm kubernetes-helm):$PATH
fi
if command -v helm >/dev/null; then
    helm lint --quiet --strict cluster/helm --set 'zones={a,b,c}'
    helm lint --quiet --strict cluster/helm --set 'zones={a,b,c}' \
        --set demo.enabled=true,networkPolicy.enabled=true,monitoring.serviceMonitor=true,backup.enabled=true \
        --set export.enabled=true,settlement.enabled=true
else
    echo "skipped: the chart's lint needs helm or micromamba"
fi
# Without --strict, the exit code would be 0 even if something is wrong.
exec swift format lint --strict --parallel --recursive Sources Tests docs/examples Package.swift
