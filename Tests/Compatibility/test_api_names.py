import pytest
from api_names import api_names
from program import FROZEN

PAYMENT = "PUT /v1/payments/{id}"


@pytest.mark.parametrize(
    ("old", "new", "gone"),
    [
        ("/v1/payments/{id}:", "/v1/transfers/{id}:", PAYMENT),
        ("name: wait", "name: patience", f"{PAYMENT} query wait"),
        ('"202":', '"203":', f"{PAYMENT} 202"),
        ("authorisationTimeout", "timeout", f"{PAYMENT} body application/json authorisationTimeout"),
        ("rejected", "declined", f"{PAYMENT} 200 application/json status =rejected"),
    ],
)
def test_a_change_of_the_file_loses_a_name(old, new, gone, tmp_path):
    original, changed = FROZEN / "openapi.yaml", tmp_path / "openapi.yaml"
    changed.write_text(original.read_text().replace(old, new))
    assert gone in set(api_names(original)) - set(api_names(changed))
