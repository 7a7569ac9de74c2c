import contextlib
import subprocess

import pytest
from program import TIMEOUT

from cluster import temporary_cluster


@pytest.fixture
def cluster():
    with temporary_cluster() as options:
        yield options


@pytest.fixture
def start(cluster):
    """Starts a program beside the cluster, as its first participant or as the counterparty. It ends with the test."""
    with contextlib.ExitStack() as programs:

        def start(*command, as_counterparty=False):
            env = cluster["env"] | {"SUANPAN_JOURNAL": f"{cluster['cwd']}/{'payee' if as_counterparty else 'payer'}"}
            if as_counterparty:
                env["SUANPAN_PARTICIPANT"] = env["SUANPAN_COUNTERPARTY"]
                env["SUANPAN_CERT"] = env["SUANPAN_COUNTERPARTY_CERT"]
                env["SUANPAN_KEY"] = env["SUANPAN_COUNTERPARTY_KEY"]
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "encoding": "utf-8"}
            # The examples retry for ever, so a test that reads their output needs the time limit.
            program = subprocess.Popen(["timeout", str(TIMEOUT), *command], env=env, cwd=cluster["cwd"], **pipes)
            programs.enter_context(program)
            programs.callback(program.terminate)
            return program

        yield start
