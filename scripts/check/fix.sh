#!/usr/bin/env bash
# Formats the source files.
set -euo pipefail
cd "$(dirname "$0")/../.."
# The chart gets its versions from the file VERSION.
sed -i -E "s/^(version|appVersion): .*/\1: $(<VERSION)/" cluster/helm/Chart.yaml
scripts/build/prerequisites.sh
scripts/check/lint-scripts.sh --fix
exec swift format --in-place --parallel --recursive Sources Tests docs/examples Package.swift
