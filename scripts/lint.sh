#!/usr/bin/env bash
# Checks the formatting, and the GitHub workflow if actionlint is installed. Changes nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh
if command -v actionlint >/dev/null 2>&1; then actionlint .github/workflows/*.yml; fi
# Without --strict, the exit code would be 0 even if something is wrong.
exec swift format lint --strict --parallel --recursive Sources Tests docs/examples Package.swift
