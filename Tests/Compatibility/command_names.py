"""The names of the command line, as the program's parser reports them."""

import json

from program import output_of


def command_names():
    return names_of(json.loads(output_of("--experimental-dump-help"))["command"], "suanpan")


def names_of(command, path):
    yield path
    if default := command.get("defaultSubcommand"):
        yield f"{path} (default:{default})"
    arguments = command.get("arguments", [])
    # A caller relies on the place of a positional argument, and not on what the help calls it.
    for place, argument in enumerate((each for each in arguments if each["kind"] == "positional"), 1):
        yield from traits_of(argument, f"{path} <{place}>")
    for argument in arguments:
        for name in argument.get("names", []):
            if name["name"] not in ("h", "help", "version"):
                yield from traits_of(argument, f"{path} {'--' if name['kind'] == 'long' else '-'}{name['name']}")
    for child in command.get("subcommands", []):
        if child["shouldDisplay"] and child["commandName"] != "help":
            yield from names_of(child, f"{path} {child['commandName']}")


def traits_of(argument, path):
    yield path
    yield f"{path} ({'flag' if argument['kind'] == 'flag' else 'value'})"
    if argument["isOptional"]:
        yield f"{path} (optional)"
    if argument["isRepeating"]:
        yield f"{path} (repeatable)"
    for value in argument.get("allValues") or []:
        yield f"{path} ={value}"
