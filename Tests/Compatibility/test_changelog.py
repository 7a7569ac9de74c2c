import pytest
from changelog import announcements, unannounced

GONE = {"suanpan pay --text", "suanpan pay --text (value)"}


def missing(newer, older=""):
    return unannounced(GONE, announcements(f"## 2.0.0 (x)\n{newer}\n## 1.0.0 (x)\n{older}\n", "1.0.0"))


@pytest.mark.parametrize("span", ["suanpan pay --text", "suanpan pay\n  --text", "suanpan * --text"])
def test_a_breaking_change_announces_a_name_with_its_parts(span):
    assert missing(f"### Breaking changes\n\n```sh\nsuanpan\n```\n\n- `{span}` is gone.") == []


@pytest.mark.parametrize("span", ["suanpan pay", "--text", "suanpan pay --texts", "suanpan load --text", "suanpan *"])
def test_another_name_announces_nothing(span):
    assert missing(f"### Breaking changes\n\n- `{span}` is gone.") == ["suanpan pay --text"]


def test_a_name_in_an_upgrade_step_announces_nothing():
    assert missing("### Breaking changes\n\n- `suanpan send` is gone. Use `suanpan pay --text`.") != []


def test_only_the_breaking_changes_of_newer_releases_count():
    entry = "- `suanpan pay --text`"
    assert missing(f"### Breaking changes\n### Added\n{entry}", f"### Breaking changes\n{entry}") != []
