"""Prints the names that the program has, apart from those of the OpenAPI file. This is how a names.txt is made."""

from command_names import command_names
from json_names import json_names
from reference_names import failure_names, monitoring_names
from scenario_names import scenario_names


def program_names():
    return {*command_names(), *json_names(), *failure_names(), *monitoring_names(), *scenario_names()}


if __name__ == "__main__":
    print(*sorted(program_names()), sep="\n")
