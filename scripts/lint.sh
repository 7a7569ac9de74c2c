#!/usr/bin/env bash
# Checks formatting and mutations, the GitHub workflow if actionlint is installed, and the chart if Helm can be had.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh python3:python3
scripts/mutations.py check
if command -v actionlint >/dev/null 2>&1; then actionlint .github/workflows/*.yml; fi
if ! command -v helm >/dev/null && command -v micromamba >/dev/null; then
    PATH=$(scripts/kubernetes-tools.sh helm kubernetes-helm):$PATH
fi
if command -v helm >/dev/null; then
    helm lint --quiet --strict cluster/helm --set 'zones={a,b,c}'
    helm lint --quiet --strict cluster/helm --set 'zones={a,b,c}' \
        --set demo.enabled=true,networkPolicy.enabled=true,monitoring.serviceMonitor=true,backup.enabled=true \
        --set export.enabled=true
else
    echo "skipped: the chart's lint needs helm or micromamba"
fi
# Without --strict, the exit code would be 0 even if something is wrong.
exec swift format lint --strict --parallel --recursive Sources Tests docs/examples Package.swift
