import Foundation
import Testing

/// Style that tests itself: the sans-IO targets stay free of clocks, randomness, tasks and unordered iteration, and the
/// parts that must be independent import nothing of each other.
struct TidyTests {
    private static let core = [
        "ClearingModel", "Wire", "FileFormats", "Raft", "Ledger", "LogStore", "Meters", "Growth", "Backup", "Engine",
    ]
    private static let sansIO = core + ["Text", "ClientCore", "Settlement", "Codes", "Audit", "Simulation"]
    /// Files of the audit that read a data directory; its decoder and its model run inside the simulated world. And the
    /// files that use libraries for JSON, encodings, transliteration and SHA-256.
    private static let withIO: Set<String> = [
        "Audit/Decoder/DataFile.swift", "Audit/Decoder/JournalFile.swift", "Audit/Decoder/NodeReader.swift",
        "Audit/Decoder/BackupFolder.swift", "Text/JSON.swift", "Text/TextEncoding.swift", "Text/InputFile.swift",
        "Codes/Merchant+Fields.swift", "Codes/BillName.swift",
        "Codes/PrintedCode.swift",
    ]
    /// What a sans-IO target may import besides the others.
    private static let pureModules = [
        "CChecksum", "CJansson", "CPrefetch", "CQREncode", "DequeModule", "Synchronization",
    ]

    /// Words that have no place in a sans-IO target, with what to use instead.
    private static let forbidden: [(pattern: String, instead: String)] = [
        (
            #"\bclock_gettime\b|\bgettimeofday\b|\bDate\(|\b(Continuous|Suspending)Clock\b"#,
            "time that comes in as input"
        ),
        (#"\bSystemRandomNumberGenerator\b|\.random\((?!.*\busing:)|\.randomElement\(\)|\.shuffled?\(\)"#, "a seed"),
        (#"\bTask\s*[{.<(]|\bactor\b|\bawait\b|\basync\b|\bThread\b|\bDispatchQueue\b|\bpthread_"#, "effects"),
        (#"\bHasher\(\)|\.hashValue\b"#, "a hash of our own: Hasher is seeded per process"),
    ]

    private static func sansIOFiles(of target: String) throws -> [SourceFile] {
        try SourceFile.all(of: target).filter { !withIO.contains($0.path) }
    }

    private static func touchesOfTheMachine(_ file: SourceFile) -> [String] {
        file.lines.flatMap { number, line in
            forbidden.filter { line.matches($0.pattern) }
                .map { "\(file.path):\(number): \(line.trimmed) — use \($0.instead)" }
        }
    }

    @Test(arguments: sansIO)
    func sansIOTargetsTouchNoMachine(target: String) throws {
        for file in try Self.sansIOFiles(of: target) {
            for finding in Self.touchesOfTheMachine(file) { Issue.record("\(finding)") }
        }
    }

    private func expectImports(of files: [SourceFile], where isAllowed: (String) -> Bool) {
        for file in files {
            for (number, module) in file.imports where !isAllowed(module) {
                Issue.record("\(file.path):\(number): must not import \(module)")
            }
        }
    }

    @Test(arguments: sansIO)
    func sansIOTargetsImportOnlyEachOther(target: String) throws {
        let allowed = (Self.core.contains(target) ? Self.core : Self.sansIO) + Self.pureModules
        // This file takes its memory from `mmap`.
        let files = try Self.sansIOFiles(of: target).filter { $0.path != "LogStore/SortedRuns/SortedRunFilter.swift" }
        expectImports(of: files, where: allowed.contains)
    }

    /// For a `UInt64`, the compiler chooses `Double(bitPattern:)`.
    @Test(
        arguments: sansIO + [
            "Service", "Node", "Workspace", "Admin", "Supervisor", "Workload", "Scenarios", "Verdicts", "Runner",
            "Benchmarks", "Capacity", "Experiments", "Console", "Commands",
        ])
    func noNumberIsMappedWithDoubleInit(target: String) throws {
        for file in try SourceFile.all(of: target) {
            for (number, line) in file.lines where line.contains("(Double.init)") {
                Issue.record("\(file.path):\(number): write { Double($0) }")
            }
        }
    }

    @Test func theAuditSharesNoCodeWithLogAndLedger() throws {
        expectImports(of: try SourceFile.all(of: "Audit")) { $0 == "ClearingModel" || !Self.core.contains($0) }
    }

    @Test(arguments: ["ClientCore", "SuanpanClient", "SimulatedBanks", "Workload", "Console", "Runner"])
    func clientsUseNothingOfTheNode(target: String) throws {
        expectImports(of: try SourceFile.all(of: target)) { !["Raft", "LogStore", "Engine", "Node"].contains($0) }
    }

    /// The order of a Set or Dictionary is seeded per process, so two runs of a deterministic target would differ.
    @Test(arguments: sansIO)
    func noIterationOverUnorderedCollections(target: String) throws {
        let files = try Self.sansIOFiles(of: target)
        var members: [String: Set<String>] = [:]
        for file in files { file.collectUnorderedMembers(into: &members) }
        for file in files {
            for finding in file.unorderedIterations(members: members) {
                Issue.record("\(finding) — sort the keys first, or keep an array")
            }
        }
    }

    @Test func theScannerSeesWhatItShould() {
        let bad = SourceFile(
            path: "Bad.swift",
            text: """
                struct A {
                    var table: [Int: String] = [:]
                    func f(seen: Set<Int>) {
                        for (key, value) in table { use(key, value) }
                        seen.forEach { use($0) }
                        let keys = table.keys.map { $0 }
                        for one in Set(list) { use(one) }
                        for (key, value) in Dictionary(grouping: list, by: f) { use(key, value) }
                        let all = Set(list.map { g(f($0)) }).map { $0 }
                    }
                }
                """)
        let good = SourceFile(
            path: "Good.swift",
            text: """
                struct A {
                    var table: [Int: String] = [:]
                    var rows: [[Int]]
                    func f(seen: Set<Int>) {
                        for key in table.keys.sorted() { use(key) }
                        let ordered = seen.map { $0 }.sorted()
                        for one in Set(list).sorted() { use(one) }
                        let known = Set(list.filter(f).map(g))
                        if Set(list.map(\\.id)).count > 1 { use(known) }
                        for one in list where Set(list).contains(one) { use(one) }
                    }
                    func g(seen: [Int]) { for one in seen { use(one) } }
                    // for x in table {}
                }
                """)
        func findings(_ file: SourceFile) -> Int {
            var members: [String: Set<String>] = [:]
            file.collectUnorderedMembers(into: &members)
            return file.unorderedIterations(members: members).count
        }
        #expect(findings(bad) == 6)
        #expect(findings(good) == 0)
    }

    @Test(arguments: [
        "clock_gettime(CLOCK_REALTIME, &time)", "gettimeofday(&time, nil)", "let now = Date()",
        "let clock = ContinuousClock()", "SuspendingClock.now", "var random = SystemRandomNumberGenerator()",
        "Int.random(in: 0..<n)", "Int.random(in: 0..<f(a, b))", "Bool.random()", "list.randomElement()",
        "list.shuffled()", "list.shuffle()", "Task { run() }", "Task.detached { run() }", "actor Node {", "await run()",
        "func run() async {", "Thread.current", "DispatchQueue.main", "pthread_self()", "var hasher = Hasher()",
        "id.hashValue",
    ])
    func aLineThatTouchesTheMachine(line: String) {
        #expect(Self.touchesOfTheMachine(SourceFile(path: "Bad.swift", text: line)).count == 1)
    }

    @Test(arguments: [
        "Int.random(in: 0..<n, using: &random)", "list.shuffled(using: &random)", "list.randomElement(using: &random)",
        "random.next()", "// Date() is the machine's", "let text = \"await\"", "updateDate(now)",
    ])
    func aLineThatDoesNot(line: String) {
        #expect(Self.touchesOfTheMachine(SourceFile(path: "Good.swift", text: line)).isEmpty)
    }

    @Test func aTargetThatIsNotThereIsNoProof() {
        #expect(throws: SourceFile.NoSources.self) { try SourceFile.all(of: "NoSuchTarget") }
    }
}
