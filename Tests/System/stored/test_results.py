"""The stored results of experiments are evaluated as their own release did."""

import fixture
import pytest
from answers import require_same


@pytest.mark.parametrize("archive", fixture.archives("run"), ids=fixture.name)
def test_a_run_has_the_same_verdicts(archive):
    program, record = fixture.unpack(archive)
    require_same(program, record["answers"])


@pytest.mark.parametrize("archive", fixture.archives("plan"), ids=fixture.name)
def test_a_plan_has_the_same_measurements(archive):
    program, record = fixture.unpack(archive)
    require_same(program, record["answers"])
