"""The rule by which answers are compared."""

import pytest
from comparison import differences

RECORDED = {"events": [{"amount": "5200", "final": True, "text": None}]}


def test_an_added_field_is_no_difference():
    assert differences(RECORDED, {"events": [RECORDED["events"][0] | {"fee": "0"}], "more": False}) == []


@pytest.mark.parametrize(
    ("events", "difference"),
    [
        ([{"sum": "5200", "final": True, "text": None}], ".events[0].amount is missing"),
        ([{"amount": "5200", "final": True}], ".events[0].text is missing"),
        ([{"amount": 5200, "final": True, "text": None}], ".events[0].amount is 5200, and was '5200'"),
        ([{"amount": "5200", "final": 1, "text": None}], ".events[0].final is 1, and was True"),
        ([], ".events has 0 items, and had 1"),
        (RECORDED["events"] * 2, ".events has 2 items, and had 1"),
    ],
)
def test_a_missing_or_changed_value_is_a_difference(events, difference):
    assert differences(RECORDED, {"events": events}) == [difference]
