"""A small temporary cluster."""

import contextlib
import json
import os
import tempfile

from program import output_of, suanpan


@contextlib.contextmanager
def temporary_cluster():
    """Gives the options for `subprocess` with which a program finds the cluster, and has a folder for its files."""
    with tempfile.TemporaryDirectory() as folder:
        # The cluster does not belong in the list that `suanpan cluster list` shows.
        env = os.environ | {"SUANPAN_DIR": f"{folder}/cluster", "XDG_STATE_HOME": f"{folder}/state"}
        try:
            size = ["--nodes", "1", "--shards", "2", "--participants", "30"]
            output_of("cluster", "up", "--detach", *size, env=env, cwd=folder)
            env |= json.loads(output_of("cluster", "env", "--json", env=env))
            yield {"env": env, "cwd": folder}
        finally:
            suanpan("cluster", "down", env=env)
