#!/usr/bin/env bash
# Generates two clients from the specification of the gateway of Tests/Harness/with-gateway.sh, and uses them.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh java:default-jre-headless
PATH=$(scripts/build/python.sh):$PATH judges=$PWD/Tests/Judges
cd "$GATEWAY_WORK"
curl -sSf -K "$SUANPAN_DIR/certificates/participant-3001.curl" -O "$GATEWAY_ADDRESS/v1/openapi.yaml"
{
    openapi-generator-cli generate -g python -i openapi.yaml -o . --package-name generator_client \
        --additional-properties generateSourceCodeOnly=true \
        && openapi-python-client generate --path openapi.yaml --meta none --output-path python_client
} >generators.log 2>&1 || { tail -n 30 generators.log >&2; exit 1; }
PYTHONPATH=$PWD exec python -B "$judges/gateway_clients.py"
