#!/usr/bin/env bash
# Formats the source files.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/prerequisites.sh
exec swift format --in-place --parallel --recursive Sources Tests docs/examples Package.swift
