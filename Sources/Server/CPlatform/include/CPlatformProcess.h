#pragma once

#include <sys/types.h>

/// Starts `path` in a new session. Its standard input is the open file `input`, or /dev/null if `input` is negative.
/// Its output and errors are appended to `log`. It inherits no other descriptors, no signal is blocked, and every
/// signal has its default action. Returns 0 or an errno.
int suanpan_spawn(const char *path, char *const argv[], int input, const char *log, pid_t *pid);

/// Tells the kernel to kill this process when the thread that started it ends. Returns 0 if `parent` has already ended.
int suanpan_die_with_parent(pid_t parent);

/// Tells the kernel to end this process (SIGPROF) after it has used `seconds` more of CPU time.
void suanpan_limit_processor_time(unsigned seconds);

/// Splits this process in two. Everything that the child writes goes to the parent's `output`. Only for a process with
/// one thread. Returns the child's id in the parent, 0 in the child, and -1 on failure.
pid_t suanpan_fork(int *output);
