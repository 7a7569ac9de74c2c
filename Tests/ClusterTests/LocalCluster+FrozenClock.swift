import Testing

extension LocalCluster {
    /// Runs a command whose wall clock stands still, at so many seconds since 1970.
    func run(_ arguments: [String], withClockAt seconds: Int) throws -> Outcome {
        let source = try file(
            "frozen.c",
            """
            #include <sys/syscall.h>
            #include <time.h>
            #include <unistd.h>
            int clock_gettime(clockid_t clock, struct timespec *time) {
                if (clock != CLOCK_REALTIME) return (int)syscall(SYS_clock_gettime, clock, time);
                *time = (struct timespec){\(seconds), 0};
                return 0;
            }
            """)
        let library = "\(root)/frozen.so"
        let compiled = try launch(["sh", "-c", "clang -shared -fPIC -o \(library) \(source)"]).wait()
        try #require(compiled.code == 0, "\(compiled)")
        return try launch(["/usr/bin/env", "LD_PRELOAD=\(library)", Self.binary()] + arguments + ["--dir", directory])
            .wait()
    }
}
