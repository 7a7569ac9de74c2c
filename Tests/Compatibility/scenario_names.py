"""The documented keys and values of a scenario file that the program's reader accepts."""

import json
import tempfile

import yaml
from program import FROZEN, suanpan

PLAIN = {"version": 1, "name": "plain", "cluster": {"nodes": 6, "cities": "3x2"}, "load": {"for": "10s"}}


def scenario_names():
    for name, keys in yaml.safe_load((FROZEN / "scenario-keys.yaml").read_text()).items():
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            print(json.dumps(PLAIN | keys), file=file, flush=True)
            if suanpan("chaos", "run", file.name, "--dry-run").returncode == 0:
                yield f"scenario {name}"
