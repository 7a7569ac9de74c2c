import pytest
from api_names import api_names
from changelog import announcements, unannounced
from names import program_names
from program import FROZEN, RELEASE, REPOSITORY


def test_each_name_of_the_release_is_kept_or_stands_in_the_changelog():
    old = {*(FROZEN / "names.txt").read_text().splitlines(), *api_names(FROZEN / "openapi.yaml")}
    new = {*program_names(), *api_names(REPOSITORY / "docs/reference/openapi.yaml")}
    if missing := unannounced(old - new, announcements((REPOSITORY / "CHANGELOG.md").read_text(), RELEASE)):
        advice = "Restore them, or begin an item of '### Breaking changes' in CHANGELOG.md with each, in backticks"
        pytest.fail("\n    ".join([f"These names of {RELEASE} are gone. {advice}:", *missing]), pytrace=False)
