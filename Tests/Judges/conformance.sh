#!/usr/bin/env bash
# Sends ISO 20022 messages that other people wrote to a real cluster, and lets xmllint judge all that Suanpan writes.
set -euo pipefail
cd "$(dirname "$0")/../.."
data=${SUANPAN_TEST_DATA:-}
if [ ! -f "$data/messages/INDEX.csv" ] || [ ! -f "$data/xsd/pacs.008.001.08.xsd" ]; then
    cat >&2 <<'END'
conformance: SUANPAN_TEST_DATA must name a folder with ISO's schemas and sample messages. The repository has neither.
  xsd/                 from https://www.iso20022.org: pacs.002.001.10, pacs.004.001.10, pacs.008.001.08,
                       pacs.009.001.08, pacs.028.001.03, camt.053.001.08, camt.054.001.08, admi.002.001.01,
                       pacs.004.001.09, camt.029.001.09, camt.056.001.08, head.001.001.01 and head.001.001.02,
                       each as NAME.xsd
  messages/SET/FILE    test files of these repositories on GitHub: moov-io/wire20022 (SET fedwire), moov-io/rtp20022
                       (rtp), moov-io/fednow20022 (fednow), genkgo/camt (genkgo), prowide/prowide-iso20022 (prowide),
                       ballerina-platform/module-ballerinax-financial.iso20022-to-swiftmt (cbpr)
  messages/INDEX.csv   a row for each, with the columns set, file, message (as in pacs.008.001.08) and header_result
                       (INVALID if its header does not follow the schema)
END
    # scripts/check/verify.sh reports this code as `skipped`.
    exit 77
fi
scripts/build/prerequisites.sh python3:python3 xmllint:libxml2-utils
Tests/Harness/with-gateway.sh python3 Tests/Judges/conformance.py "$data"
