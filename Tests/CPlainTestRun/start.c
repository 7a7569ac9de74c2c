// Prepares a plain `swift test`, as scripts/build/swift.sh and scripts/check/run-tests.py prepare the tests under
// `make`.
//
// Swift Testing would start all tests at once. Those that compute would then occupy every thread, while those that wait
// for a reply ran towards their timeouts, and no test reported its result for many minutes. A package cannot choose the
// options of its test program, so the program starts itself again with `--no-parallel`.
#define _GNU_SOURCE
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool has(char **arguments, const char *word) {
    return *arguments && (strcmp(*arguments, word) == 0 || has(arguments + 1, word));
}

// glibc passes the program's arguments to a constructor.
__attribute__((constructor)) static void start(int count, char **arguments) {
    if (!has(arguments, "swift-testing")) return;

    // The clusters of the tests do not belong in the list that `suanpan cluster list` shows.
    char *folder = getcwd(NULL, 0), *state;
    if (folder && asprintf(&state, "%s/.build/state", folder) > 0) setenv("XDG_STATE_HOME", state, true);

    if (has(arguments, "--parallel") || has(arguments, "--no-parallel")) return;
    char *serial[count + 2];
    memcpy(serial, arguments, count * sizeof *serial);
    serial[count] = "--no-parallel";
    serial[count + 1] = NULL;
    execv("/proc/self/exe", serial);
    perror("the tests run all at once, because their program could not start itself again");
}
