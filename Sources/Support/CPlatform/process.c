#define _GNU_SOURCE
#include "CPlatformProcess.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <unistd.h>

int suanpan_die_with_parent(pid_t parent) {
    // The order matters: one of the two calls notices a parent that ends in between.
    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent;
}

pid_t suanpan_fork(int *output) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return -1;
    pid_t child = fork();
    if (child == 0) {
        // The child must not flush buffers of the parent, so it writes with system calls only.
        dup2(ends[1], STDOUT_FILENO);
        dup2(ends[1], STDERR_FILENO);
        *output = -1;
        return 0;
    }
    close(ends[1]);
    if (child < 0) {
        close(ends[0]);
    } else {
        *output = ends[0];
    }
    return child;
}

void suanpan_limit_processor_time(unsigned seconds) {
    struct itimerval timer = {.it_interval = {0, 0}, .it_value = {(time_t)seconds, 0}};
    setitimer(ITIMER_PROF, &timer, NULL);
}
