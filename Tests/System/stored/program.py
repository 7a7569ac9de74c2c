"""The program under test, on the clock of a fixture."""

import json
import os
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

# isolated.sh mounts this folder. It never changes, because the files of a workspace have absolute paths.
FOLDER = Path("/tmp/suanpan-fixture")
DATA = FOLDER / "data"
WORKSPACE = DATA / "workspace"
DATABASE = "messages"
# Seconds. It only ends a test that hangs.
PATIENCE = 120


def plain_environment():
    """The variables of every process. They have nothing of the caller's clusters, proxies or faked clock."""
    server = dict(parse_qsl(urlsplit(os.environ["SUANPAN_TEST_POSTGRES"]).query))
    return {
        "PATH": f"{FOLDER}/bin:{os.environ['PATH']}",
        "HOME": str(FOLDER),
        "LC_ALL": "C.UTF-8",
        "SUANPAN_DIR": str(WORKSPACE),
        "PGHOST": server["host"],
        "PGUSER": server["user"],
    }


def tool(*command):
    """Runs a command on the machine's clock, and returns its output."""
    return subprocess.run(command, env=plain_environment(), check=True, text=True, stdout=subprocess.PIPE).stdout


def eventually(what, condition):
    """Returns the first true value of `condition`."""
    deadline = time.monotonic() + 60
    while not (value := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.1)
    return value


class Program:
    """Runs `suanpan` and `curl` on a wall clock that reads `moment` now, and then goes on."""

    def __init__(self, moment):
        offset = int(moment.timestamp()) - int(tool("date", "+%s"))
        clock = {"LD_PRELOAD": str(FOLDER / "shifted-clock.so"), "SHIFT_SECONDS": str(offset)}
        self.environment = plain_environment() | clock

    def execute(self, *command, body=None, patience=PATIENCE):
        return subprocess.run(
            [str(word) for word in command],
            env=self.environment,
            cwd=DATA,
            input=body or "",
            capture_output=True,
            text=True,
            timeout=patience,
            check=False,
        )

    def run(self, *arguments, codes=(0,), patience=PATIENCE):
        """Returns the output of a command, which must end with one of the exit codes."""
        done = self.execute("suanpan", *arguments, patience=patience)
        assert done.returncode in codes, f"{done.args} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout

    def json(self, *arguments, codes=(0,)):
        return json.loads(self.run(*arguments, "--json", codes=codes))

    @contextmanager
    def beside(self, *arguments, output):
        """Runs a command that never ends by itself, with its output in a file."""
        with open(output, "w") as file:
            process = subprocess.Popen(["suanpan", *arguments], env=self.environment, cwd=DATA, stdout=file)
        try:
            yield
        finally:
            process.terminate()
            process.wait(PATIENCE)

    @contextmanager
    def cluster(self, *options):
        """Starts the workspace as a user does, and stops it afterwards."""
        try:
            self.run("cluster", "up", "--detach", *options, codes=(0, 4))
            self.run("cluster", "status", "--wait", "60s")
            yield
        finally:
            self.execute("suanpan", "cluster", "down")

    def request(self, caller, method, path, body=None):
        """Calls the gateway with a participant's stored settings for curl. Returns the status and the body."""
        settings = WORKSPACE / f"certificates/participant-{caller}.curl"
        command = ["curl", "-sSK", settings, "-X", method, "-w", "\n%{http_code}", f"https://localhost:7400/v1/{path}"]
        if body is not None:
            command += ["--data-binary", "@-"]
        done = self.execute(*command, body=body if isinstance(body, str | None) else json.dumps(body))
        assert done.returncode == 0, f"{method} {path}: {done.stderr}"
        text, _, status = done.stdout.rpartition("\n")
        return int(status), text

    def call(self, caller, method, path, body=None):
        """Returns the JSON of a request that must get 200."""
        status, text = self.request(caller, method, path, body)
        assert status == 200, f"{method} {path} got {status}: {text}"
        return json.loads(text)
