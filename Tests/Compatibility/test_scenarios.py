"""The scenarios of the release still work as a user's own files."""

import pytest
import yaml
from program import FROZEN, output_of
from scenario_run import result_of_scenario

SCENARIOS = FROZEN / "scenarios"


@pytest.mark.parametrize("file", sorted(SCENARIOS.rglob("*.yaml")), ids=lambda file: file.stem)
def test_the_scenario_is_read(file):
    written, read = yaml.safe_load(file.read_text()), yaml.safe_load(output_of("chaos", "run", file, "--dry-run"))
    assert read["name"] == written["name"]
    assert len(read.get("faults", [])) >= len(written.get("faults", []))


def test_a_scenario_runs():
    result = result_of_scenario()
    # The verdict `service` depends on the speed of the machine.
    assert result["safety"] == "valid" and result["accepted"] > 0, result
    assert [fault["injected"] for fault in result["faults"]] == [True, True]
