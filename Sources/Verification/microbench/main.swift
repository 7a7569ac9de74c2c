import CSuanpanPlatform
import Glibc
import SuanpanCommandSupport

/// Measures the work for one payment in each part of the path of a payment.
///
///     microbench            all parts, in CPU nanoseconds
///     microbench NAME       one part
///     microbench --list     the names
///     microbench --prepare  only prepares the data, for tools that count a whole process
///
/// `scripts/measure/microbench.sh` runs each part under callgrind and compares the number of instructions with the
/// limits in `scripts/measure/microbench.txt`. The number of instructions is the same in every run, the time is not.

/// The measured work and nothing else: callgrind counts only while this function is on the stack.
@inline(never)
func measured(_ body: () -> Void) { body() }

let onlyPrepares = CommandLine.arguments.contains("--prepare")
let wanted = CommandLine.arguments.dropFirst().filter { $0 != "--prepare" }
if wanted == ["--list"] {
    Microbenchmark.all.forEach { print($0.name) }
    exit(0)
}
let chosen = wanted.isEmpty ? Microbenchmark.all : Microbenchmark.all.filter { wanted.contains($0.name) }
guard wanted.allSatisfy({ name in chosen.contains { $0.name == name } }) else {
    print("microbench: unknown name in \(wanted), use: \(Microbenchmark.all.map(\.name).joined(separator: " "))")
    exit(64)
}
Build.warnIfDebug()
for benchmark in chosen {
    let body = benchmark.prepare()
    if onlyPrepares { continue }
    let before = suanpan_thread_cpu_nanoseconds()
    measured(body)
    let nanoseconds = suanpan_thread_cpu_nanoseconds() - before
    let count = benchmark.payments
    print("\(benchmark.name) \(count) payments \(Double(nanoseconds * 10 / UInt64(count)) / 10) ns each")
}
