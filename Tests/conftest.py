"""A user's project may have this repository as a subfolder. Its `pytest` must not run these tests, unless named."""

collect_ignore = ["Compatibility", "System"]
