import Glibc
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanHTTP
import SuanpanRunner
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace

/// The only node of a `StorageCase`: what the case does to it, and reads from it.
struct StorageNode {
    private static let id = NodeID(1)
    private static let patience = Duration.seconds(120)

    let testbed: OwnCluster
    let sender: ParticipantID
    let discardsLog: Bool

    private var workspace: Workspace { testbed.workspace }

    func identity() throws -> ClientIdentity { try Access.identity(Certificates.name(of: sender), workspace) }
    func client() throws -> SuanpanClient { try workspace.admin.asParticipant(sender, timeout: Self.patience) }

    func send(
        _ numbers: Range<Int>, batch: Int = 8_000, _ record: @escaping @Sendable (Int) -> Instruction
    ) async throws -> BatchSender.Counts {
        let counts = try await BatchSender.send(
            numbers, batch: batch, to: testbed.topology, as: identity(), record: record)
        try Task.checkCancellation()
        try await testbed.supervisor.requireChildren(during: "the benchmark")
        return counts
    }

    // MARK: - Restarts and days

    func killAndStart() async throws { try await testbed.supervisor.start(.node(Self.id)) }

    /// Starts the node again with its clock at three in the morning of this day. By then the day before has closed.
    func begin(_ day: BusinessDay) async throws {
        var faults = NodeFaults()
        let morning = testbed.topology.calendar.start(of: day).milliseconds + 3 * 3_600_000
        faults.clockMilliseconds = Int64(morning) - Int64(Clocks.wall().milliseconds)
        faults.discardsLog = discardsLog
        try FileStore.replace(workspace.nodeFaultFile(Self.id), with: JSON.text(faults))
        try await killAndStart()
        // To the node, its log has been silent for hours.
        try await workspace.admin.confirm(date: .typed(day), timeout: Self.patience)
        try await awaitDays { $0.upperBound == day }
    }

    /// Closes the day while the node runs, and has loaded what it needs for an open day.
    func close(_ day: BusinessDay) async throws {
        let version = try await workspace.admin.change([.calendar(CalendarOverrides(heldFrom: day))])
        try await require("the held day") { try await testbed.supervisor.status().groups(behind: version).isEmpty }
        try await begin(day.next)
        try await awaitQuiet()
        try await workspace.admin.change([.calendar(CalendarOverrides())])
        try await awaitDays { $0.lowerBound > day }
        try await awaitQuiet()
    }

    private func awaitDays(_ areRight: (ClosedRange<BusinessDay>) -> Bool) async throws {
        let client = try client()
        try await require("the next business day") { try await client.openDays(of: ShardID(1)).map(areRight) == true }
    }

    /// Waits until the node has hardly read, written or freed anything for a second. So it has merged its sorted runs,
    /// and has loaded or returned its filters.
    func awaitQuiet() async throws {
        try await require("a node without work") {
            let before = try await kernelFigure("io", "rchar:") + kernelFigure("io", "wchar:")
            let memory = try await use().residentBytes
            try await Task.sleep(for: .seconds(1))
            guard try await use().residentBytes + 2_000_000 > memory else { return false }
            return try await kernelFigure("io", "rchar:") + kernelFigure("io", "wchar:") < before + 2_000_000
        }
    }

    private func require(_ what: String, _ isMet: () async throws -> Bool) async throws {
        if try await waitUntil(every: .milliseconds(10), for: Self.patience, isMet) { return }
        throw Failure.timeout(
            waitingFor: what, Self.patience, state: try await testbed.supervisor.status().health.text(in: workspace))
    }

    // MARK: - Figures

    private func process() async throws -> Int32 {
        try await testbed.supervisor.requireChildren(during: "the benchmark")
        return try await testbed.supervisor.children().first { $0.node == Self.id }?.pid ?? 0
    }

    func use() async throws -> ProcessUse { ProcessUse.of(try await process()) ?? ProcessUse() }

    /// A number from one of the node's files in `/proc`.
    func kernelFigure(_ file: String, _ label: String) async throws -> UInt64 {
        let path = "/proc/\(try await process())/\(file)"
        guard let number = FileStore.read(path)?.number(after: label) else {
            throw Failure(.experiment, "\(path) has no '\(label)'")
        }
        return number
    }

    func metric(_ name: String) async throws -> UInt64 {
        let port = try workspace.state().nodes[0].admin
        return try await HTTPClient.get("/metrics", port: port, timeout: Self.patience).text.number(after: name + " ")
            ?? 0
    }

    private var files: [String] {
        let directory = workspace.dataDirectory(Self.id)
        return (FileStore.names(directory) ?? []).map { "\(directory)/\($0)" }
    }

    var diskBytes: UInt64 {
        var status = stat()
        return files.reduce(0) { $0 + (stat($1, &status) == 0 ? UInt64(status.st_blocks) * 512 : 0) }
    }

    func dropPageCache() {
        for file in files.map({ open($0, O_RDONLY | O_CLOEXEC) }) where file >= 0 {
            posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED)
            Glibc.close(file)
        }
    }
}
