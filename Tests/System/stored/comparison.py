"""Compares an answer with a recorded one. A later release may add fields, but neither remove nor change one."""

import math


def is_same(recorded, given):
    # Amounts are integers or text. A fraction is a measurement, whose last digits may depend on the processor.
    if isinstance(recorded, float) and isinstance(given, float):
        return math.isclose(recorded, given)
    # In Python, true equals 1.
    return recorded == given and isinstance(recorded, bool) == isinstance(given, bool)


def differences(recorded, given, path=""):
    """Returns a line for each recorded value that is missing or different."""
    if isinstance(recorded, dict) and isinstance(given, dict):
        found = [f"{path}.{key} is missing" for key in recorded if key not in given]
        pairs = [(f"{path}.{key}", value, given[key]) for key, value in recorded.items() if key in given]
    elif isinstance(recorded, list) and isinstance(given, list):
        # A further item is a further payment, event or case, and no added field.
        if len(recorded) != len(given):
            return [f"{path} has {len(given)} items, and had {len(recorded)}"]
        found = []
        pairs = [(f"{path}[{index}]", *pair) for index, pair in enumerate(zip(recorded, given, strict=True))]
    else:
        return [] if is_same(recorded, given) else [f"{path} is {given!r:.200}, and was {recorded!r:.200}"]
    return found + [line for place, old, new in pairs for line in differences(old, new, place)]
