import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanRunner
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload

/// The steps of a `StorageCase`.
actor StorageRun {
    private static let memoryLimit: UInt64 = 3_500_000_000

    private(set) var record: StorageRecord
    private let storage: StorageCase
    private let node: StorageNode
    private let log: @Sendable (String) -> Void
    /// The day of all payments. The node's clock begins early on it, so that no midnight comes between.
    private let day: BusinessDay
    private let payments: NumberedPayments
    /// The payments with lower numbers are accepted.
    private var stored = 0

    init(_ storage: StorageCase, on testbed: OwnCluster, _ record: StorageRecord, log: @escaping Testbed.Log) {
        self.storage = storage
        self.record = record
        self.log = log
        day = testbed.topology.calendar.day(at: Clocks.wall()).next
        payments = NumberedPayments(
            .generate(count: OwnCluster.participants), day: day,
            ascending: storage.payments / 100..<storage.payments + 1)
        node = StorageNode(testbed: testbed, sender: payments.institution, discardsLog: storage.discardsLog)
    }

    func measure() async throws {
        try await node.begin(day)
        note("random ids at the beginning: CPU µs a payment", try await pay(upTo: storage.payments / 100).cpuMicros)
        try await grow()
        try await node.awaitQuiet()
        if storage.discardsLog {
            let random = try await pay(upTo: stored + storage.payments / 50)
            note("random ids at the end: CPU µs a payment", random.cpuMicros)
            try await repeatOldIDs()
            note("peak memory with the day open, MB", Double(try await checkMemory() / 1_000_000))
        } else {
            try await fetch(on: "an open day")
            try await payBesideRepeats()
        }
        try await node.close(day)
        let memory = try await node.use().residentBytes
        note("memory after the day has closed, MB", Double(memory / 1_000_000))
        check(memory <= 1_000_000_000, "the node had \(memory.grouped) bytes of memory after the day had closed")
        if storage.discardsLog { try await refund() } else { try await fetch(on: "a closed day") }
    }

    /// How many points or days to measure. Each costs a restart, so a case with few payments gets fewer.
    private func restarts(atMost most: Int) -> Int { min(max(storage.payments / 200_000, 2), most) }

    private func note(_ name: String, _ value: Double) {
        let figure = StorageRecord.Figure(name: name, value: value)
        record.figures.append(figure)
        log("  \(name): \(figure.cell)")
    }

    private func check(_ isMet: Bool, _ failure: String) {
        guard !isMet else { return }
        record.failures.append(failure)
        log("  failed: \(failure)")
    }

    /// Returns the most memory that the node has had since its start.
    private func checkMemory() async throws -> UInt64 {
        let peak = try await node.kernelFigure("status", "VmHWM:") << 10
        check(peak <= Self.memoryLimit, "the node had \(peak.grouped) bytes of memory with \(stored.grouped) payments")
        return peak
    }

    // MARK: - Payments

    @discardableResult
    private func pay(upTo end: Int) async throws -> (cpuMicros: Double, perSecond: Double) {
        let count = end - stored
        let before = try await node.use()
        let began = ContinuousClock.now
        let counts = try await node.send(stored..<end) { [payments] in payments.payment($0) }
        let seconds = began.duration(to: .now) / .seconds(1)
        guard counts[.accepted] == count else {
            throw Failure(
                .experiment, "a payment after the first \(stored.grouped) was not accepted: \(counts.lastOther)")
        }
        stored = end
        return (Double((try await node.use() - before).cpu.total) / 1_000 / Double(count), Double(count) / seconds)
    }

    private func grow() async throws {
        log("  " + StorageRecord.Point.heading)
        let points = restarts(atMost: 10)
        for step in 1...points {
            let stretch = try await pay(upTo: storage.payments * step / points)
            var point = StorageRecord.Point(
                payments: stored, residentBytes: try await node.use().residentBytes, peakBytes: try await checkMemory(),
                cpuMicros: stretch.cpuMicros, perSecond: stretch.perSecond, diskBytes: node.diskBytes, restartSeconds: 0
            )
            let killed = ContinuousClock.now
            try await node.killAndStart()
            try await pay(upTo: stored + 1)
            point.restartSeconds = killed.duration(to: .now) / .seconds(1)
            record.points.append(point)
            log("  " + point.text)
        }
    }

    /// Gives every number a payment that is stored, at random.
    private var oldPayment: @Sendable (Int) -> Instruction {
        { [payments, stored] number in
            var random = SeededRandom(seed: UInt64(number))
            return payments.payment(Int(random.below(UInt64(stored))))
        }
    }

    /// Without the log, the node can only refuse a repeat. So its metrics must show that it has found each id, and the
    /// creditor's position that no money has moved.
    private func repeatOldIDs() async throws {
        let count = min(100_000, stored / 10)
        let client = try node.client()
        let position = try await client.position(of: payments.institution).available
        let checks = try await node.metric("suanpan_duplicate_checks_total")
        let counts = try await node.send(0..<count, batch: 1_000, oldPayment)
        let found = try await node.metric("suanpan_duplicate_checks_total") - checks
        note("old ids sent again", Double(counts.ended))
        note("old ids that the node has found", Double(found))
        note("old ids decided again", Double(counts.decided))
        check(counts.decided == 0, "old ids were decided again")
        check(found >= count, "the node has not found all old ids; the last result was \(counts.lastOther)")
        check(try await client.position(of: payments.institution).available == position, "old ids have moved money")
    }

    // MARK: - Refunds

    /// Refunds a part of as many payments each day. On the last day, the rest of samples from all days.
    private func refund() async throws {
        let days = restarts(atMost: Limits.refundDays)
        let rows = (storage.payments / 50 - 1) / days + 1
        let payments = payments
        let first = day.next.rawValue
        let part = { @Sendable (row: Int) in 1 + UInt64(row) % (NumberedPayments.refundable - 1) }
        var accepted = 0
        for today in (0..<days).map({ BusinessDay(first + UInt16($0)) }) {
            if today != day.next { try await node.begin(today) }
            let counts = try await node.send(0..<rows) {
                payments.refund(part($0), of: $0, paid: today, on: today, sequence: $0)
            }
            accepted += counts[.accepted]
            check(counts[.accepted] == rows, "a refund of \(today.compactText) was not accepted: \(counts.lastOther)")
        }
        note("refund rows of \(days) days", Double(accepted))
        let samples = min(rows, 1_000)
        let last = BusinessDay(first + UInt16(days) - 1)
        let rest = { @Sendable (row: Int) in NumberedPayments.refundable - part(row) }
        let rounds: [(name: String, outcome: Outcome, amount: @Sendable (Int) -> UInt64)] = [
            ("one unit above the cap", .refundExceeded, { rest($0) + 1 }), ("up to the cap", .accepted, rest),
            ("one more unit", .refundExceeded, { _ in 1 }),
        ]
        for (number, (name, outcome, amount)) in rounds.enumerated() {
            let counts = try await node.send(0..<samples * days) {
                let row = $0 / days * (rows / samples)
                let paid = BusinessDay(first + UInt16($0 % days))
                return payments.refund(
                    amount(row), of: row, paid: paid, on: last, sequence: rows + number * samples * days + $0)
            }
            note("of \((samples * days).grouped) samples, \(name): \(outcome.name)", Double(counts[outcome]))
            check(counts[outcome] == samples * days, "a refund of \(name) was not \(outcome.name)")
        }
        try await node.awaitQuiet()
        note("memory with these refund rows, MB", Double(try await node.use().residentBytes / 1_000_000))
    }

    // MARK: - With the log kept

    private func fetch(on what: String) async throws {
        let client = try node.client()
        // This request makes the connection.
        _ = try await client.position(of: payments.institution)
        var times = [Double]()
        var wrong = 0
        for number in 0..<min(2_000, stored / 100) {
            if number % 100 == 0 { node.dropPageCache() }
            let payment = oldPayment(number)
            let began = ContinuousClock.now
            let status = try await client.payment(payment.id)
            times.append(began.duration(to: .now) / .milliseconds(1))
            if status?.instruction != payment || status?.decision.outcome != .accepted { wrong += 1 }
        }
        times.sort()
        for rank in [50, 99] { note("fetch on \(what): p\(rank), ms", times[times.count * rank / 100]) }
        check(wrong == 0, "\(wrong) fetches on \(what) did not return their payments")
    }

    private func payBesideRepeats() async throws {
        let seconds = min(max(Double(stored) / 1e6, 1), 20)
        var load = try await node.testbed.workspace.loadConfiguration(plan: .rate(20_000, seconds: 1 + seconds))
        load.identities.removeAll { $0.participants.contains(payments.institution) }
        load.authorisations = .never
        load.warmUpSeconds = 1
        note("20,000 TPS alone: p99, ms", try await LoadRunner.run(load).p99Ms)
        let identity = try node.identity()
        let topology = node.testbed.topology
        let old = oldPayment
        let repeats = Task {
            try await BatchSender.send(0..<Int.max, batch: 1_000, to: topology, as: identity, record: old)
        }
        defer { repeats.cancel() }
        let beside = try await LoadRunner.run(load)
        repeats.cancel()
        let counts = try await repeats.value
        try Task.checkCancellation()
        note("20,000 TPS beside repeats of old ids: p99, ms", beside.p99Ms)
        let percent = 100 * (beside.availability.share ?? 0)
        let limits = Evaluation.Service.self
        note("20,000 TPS beside repeats of old ids: availability, %", percent)
        check(percent >= limits.availability, "availability \(beside.availability.text) beside repeats of old ids")
        check(beside.p99Ms <= limits.p99 * 1_000, "p99 over \(Int(limits.p99)) s beside repeats of old ids")
        note("repeats a second", Double(counts.ended) / (1 + seconds))
        check(counts.decided == 0, "old ids were decided again")
    }
}
