#!/usr/bin/env python3
"""Prints the warnings that Suanpan's own modules had when they were last compiled, and fails if there is one.

Usage: check-warnings.py [FOLDER], where the folder is that of a release build. The default is .build/release.

A warning must not fail a user's build, and a build with other flags would compile everything again. So this reads the
diagnostics that the compiler leaves beside each module, with the toolchain's libclang.
"""

import ctypes
import json
import pathlib
import subprocess
import sys

# From clang-c/CXDiagnostic.h.
WARNING = 2
WITH_LINE_AND_COLUMN = 3


class CXString(ctypes.Structure):
    _fields_ = [("data", ctypes.c_void_p), ("flags", ctypes.c_uint)]


def load_libclang():
    info = json.loads(subprocess.check_output(["swiftc", "-print-target-info"]))
    clang = ctypes.CDLL(str(pathlib.Path(info["paths"]["runtimeResourcePath"]).parent / "libclang.so"))
    pointer, number = ctypes.c_void_p, ctypes.c_uint
    for function, result, arguments in [
        (clang.clang_loadDiagnostics, pointer, [ctypes.c_char_p, pointer, pointer]),
        (clang.clang_getNumDiagnosticsInSet, number, [pointer]),
        (clang.clang_getDiagnosticInSet, pointer, [pointer, number]),
        (clang.clang_getDiagnosticSeverity, number, [pointer]),
        (clang.clang_formatDiagnostic, CXString, [pointer, number]),
        (clang.clang_getCString, ctypes.c_char_p, [CXString]),
    ]:
        function.restype, function.argtypes = result, arguments
    return clang


def warnings(clang, file):
    diagnostics = clang.clang_loadDiagnostics(bytes(file), None, None)
    if not diagnostics:
        sys.exit(f"{file} cannot be read: run 'make clean', and build again")
    for index in range(clang.clang_getNumDiagnosticsInSet(diagnostics)):
        diagnostic = clang.clang_getDiagnosticInSet(diagnostics, index)
        if clang.clang_getDiagnosticSeverity(diagnostic) >= WARNING:
            yield clang.clang_getCString(clang.clang_formatDiagnostic(diagnostic, WITH_LINE_AND_COLUMN)).decode()


def has_sources(module):
    """A module that was deleted or renamed stays in the build's folder."""
    return any(pathlib.Path(line.strip("'")).exists() for line in (module / "sources").read_text().splitlines())


def main():
    folder = pathlib.Path(sys.argv[1] if sys.argv[1:] else pathlib.Path(__file__).parents[2] / ".build/release")
    files = [file for file in sorted(folder.glob("[Ss]uanpan*.build/*.dia")) if has_sources(file.parent)]
    if not files:
        sys.exit(f"{folder} has no diagnostics of the compiler: run 'make build'")
    clang = load_libclang()
    found = sorted({warning for file in files for warning in warnings(clang, file)})
    print(*found, f"Warnings in {len(files)} modules: {len(found)}", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
