#!/usr/bin/env bash
# Lets schemathesis attack the gateway of Tests/Harness/with-gateway.sh, with the specification that the gateway serves.
# No response may be a server error, or outside the specification. Arguments go to schemathesis.
set -euo pipefail
cd "$(dirname "$0")/../.."
programs=$(scripts/build/python.sh)
export SCHEMATHESIS_HOOKS=$PWD/Tests/Judges/gateway_hooks.py PYTHONDONTWRITEBYTECODE=1
files=$SUANPAN_DIR/certificates
caller=$files/participant-${GATEWAY_PARTICIPANTS%% *}
checks=not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance
# A statement needs a closed window.
suanpan window cut-off >/dev/null
cd "$GATEWAY_WORK"
exec "$programs/schemathesis" run "$GATEWAY_ADDRESS/v1/openapi.yaml" --no-color --warnings off \
    --tls-verify "$files/ca.pem" --request-cert "$caller.pem" --request-cert-key "$caller.key" \
    --checks "$checks,response_schema_conformance" --phases examples,coverage,fuzzing --max-examples 30 --seed 1 \
    --suppress-health-check all --generation-database none "$@"
