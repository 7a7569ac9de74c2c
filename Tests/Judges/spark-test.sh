#!/usr/bin/env bash
# Runs the risk rules on DuckDB and on Spark, and compares their alerts. Spark is large, so it has its own environment.
set -euo pipefail
cd "$(dirname "$0")/../.."
scripts/build/prerequisites.sh python3:python3 java:default-jre-headless
python3 -c 'import ensurepip' 2>/dev/null || scripts/build/prerequisites.sh /nonexistent:python3-venv
environment=$PWD/.build/spark
if ! cmp -s Tests/Judges/spark-requirements.txt "$environment/requirements.txt"; then
    python3 -m venv "$environment"
    "$environment/bin/pip" install --quiet --disable-pip-version-check -r Tests/Judges/spark-requirements.txt
    cp Tests/Judges/spark-requirements.txt "$environment/requirements.txt"
fi
# The test's archive is tiny.
cat >"$environment/spark-defaults.conf" <<END
spark.sql.shuffle.partitions 1
spark.sql.adaptive.enabled false
spark.sql.codegen.wholeStage false
spark.sql.constraintPropagation.enabled false
spark.ui.enabled false
spark.sql.ui.explainMode simple
spark.driver.extraJavaOptions -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
END
export SPARK_CONF_DIR=$environment
PATH=$environment/bin:$PATH SUANPAN_TEST_SPARK=1 exec scripts/build/swift.sh test Oversight --limit 1200 \
    --filter sparkFindsTheSameAlerts
