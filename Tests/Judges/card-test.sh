#!/usr/bin/env bash
# Lets an issuer that is written with pyiso8583 judge the card link, while the link and leaders are killed.
# PAYMENTS (default 300) and SEED choose the run. With SUANPAN_BINARY, the script uses that program and builds none.
set -euo pipefail
cd "$(dirname "$0")/../.."
exec Tests/Harness/with-gateway.sh "$(scripts/build/python.sh)/python" -B Tests/Judges/card-test.py
