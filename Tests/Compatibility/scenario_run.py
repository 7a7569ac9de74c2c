"""One run of a short scenario of the release, which the tests share."""

import functools
import json
import os
import tempfile

from program import FROZEN, suanpan


@functools.cache
def result_of_scenario():
    scenario = FROZEN / "scenarios/all-nodes-killed.yaml"
    with tempfile.TemporaryDirectory() as folder:
        env = os.environ | {"XDG_STATE_HOME": f"{folder}/state"}
        run = suanpan("chaos", "run", scenario, "--rate", "200", "--json", cwd=folder, env=env)
    assert run.stdout, run.stderr
    return json.loads(run.stdout)
