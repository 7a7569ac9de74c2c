"""A workspace whose cluster.json has version 3. test_workspace.py asks it all that it asks the others."""

import json

import fixture
from program import WORKSPACE
from workspace_story import CLUSTER

ARCHIVE = fixture.FIXTURES / "commit-eee77a83/workspace.tar.gz"
STATE = WORKSPACE / "cluster.json"


def test_it_is_read_in_a_read_only_folder():
    program, _ = fixture.unpack(ARCHIVE)
    read_only = 'mount --bind -o ro "$SUANPAN_DIR" "$SUANPAN_DIR" && exec suanpan audit --json'
    done = program.execute("unshare", "--mount", "sh", "-c", read_only)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["verdict"] == "valid"


def test_the_command_that_made_it_starts_and_migrates_it():
    program, _ = fixture.unpack(ARCHIVE)
    old = json.loads(STATE.read_text())
    assert old["version"] == 3
    with program.cluster(*CLUSTER):
        new = json.loads(STATE.read_text())
    assert new["version"] > 3
    assert (new["cluster"], new["bootstrap"], new["gateways"]) == (old["cluster"], "done", old["gatewayPorts"])
    assert new["flags"]["--cities"] == old["flags"]["--sites"]


def test_generating_the_playbook_migrates_a_deployed_one():
    program, _ = fixture.unpack(ARCHIVE)
    topology = WORKSPACE / "topology.yaml"
    topology.write_text(topology.read_text().replace("127.77.", "10.77."))
    program.run("cluster", "generate", "ansible")
    assert json.loads(STATE.read_text())["bootstrap"] == "done"
