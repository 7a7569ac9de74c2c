import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire
import Testing

/// Facts and runs. Before each test, a payment has failed and another one is refunded in part, all below the horizon.
struct IndexTests {
    enum Need: CaseIterable { case id, notedPayment, row }

    private let cluster = AuditedCluster(seed: 41, rounds: 3)
    private let shard: Int
    private let paid: Instruction
    private let failed: Instruction
    private let firstRefund: Instruction

    init() throws {
        let banks = cluster.population.banks.map(\.participant)
        shard = Int(cluster.topology.slots.route(banks[1], sequence: 0).rawValue)
        paid = cluster.payment(from: banks[0], to: banks[1], 100)
        failed = cluster.payment(from: banks[1], to: banks[0], 0)
        firstRefund = Self.refund(60, of: paid, sequence: 1 << 30)
        try #require(
            [paid, failed, firstRefund].map(cluster.decide).map(\.outcome) == [.accepted, .amountZero, .accepted])
        cluster.passHorizon(shard)
        cluster.journal = []
    }

    private static func refund(_ amount: UInt64, of payment: Instruction, sequence: UInt64) -> Instruction {
        let id = TransactionID(
            debtor: payment.creditor, instructing: payment.creditor, day: payment.id.day, sequence: sequence)
        return .refund(amount, of: payment, id: id)
    }

    private func record(_ need: Need) -> Instruction {
        switch need {
        case .id: firstRefund
        case .notedPayment: .note(failed.id, resumedBy: paid.id)
        case .row: Self.refund(60, of: paid, sequence: 1 << 31)
        }
    }

    /// Logs a record with the facts that `edit` leaves.
    private func log(_ record: Instruction, edit: @escaping (inout [Fact]) -> Void = { _ in }) {
        cluster.editFacts = {
            #expect($0.count == 1)
            edit(&$0)
        }
        _ = cluster.decide(record)
        cluster.editFacts = { _ in }
    }

    /// Changes the ordinal of a slot, or the sum of a row.
    private static func falsify(_ facts: inout [Fact], _ need: Need) {
        facts.withUnsafeMutableBytes { $0[need == .row ? 16 : 8] ^= 1 }
    }

    private func expectProblem(_ text: String, sourceLocation: SourceLocation = #_sourceLocation) {
        let report = cluster.expect(.invalid, sourceLocation: sourceLocation)
        #expect(report.problems.contains { $0.contains(text) }, "\(report.text)", sourceLocation: sourceLocation)
    }

    // MARK: Facts

    @Test func trueFactsAreValid() {
        for need in Need.allCases { log(record(need)) }
        cluster.checkpointEverywhere(shard)
        #expect(cluster.expect(.valid).checkpointsCompared == 3)
    }

    @Test(arguments: Need.allCases)
    func aFactIsMissing(need: Need) {
        log(record(need)) { $0 = [] }
        expectProblem("lacks its \(need) fact")
    }

    @Test(arguments: Need.allCases)
    func aFactIsFalse(need: Need) {
        log(record(need)) { Self.falsify(&$0, need) }
        expectProblem("the \(need) fact for record 0")
    }

    @Test func aFactNamesAnIDThatWasNeverDecided() {
        var stolen: [Fact] = []
        log(firstRefund) { stolen = $0 }
        cluster.editFacts = { $0 = stolen }
        _ = cluster.decide(Self.refund(1, of: paid, sequence: 1 << 32))
        expectProblem("the id fact for record 0")
    }

    /// The leader has looked up before the row changed, and before the day closed.
    @Test func aFactOfNoUseIsValid() {
        cluster.editFacts = { #expect($0.count == 2) }
        let refunds = [1, 2].map { Self.refund(30, of: paid, sequence: 1 << 31 + $0) }
        let decisions = cluster.commit(shard) { for refund in refunds { $0.append(refund) } }
        #expect(decisions.map(\.outcome) == [.accepted, .refundExceeded])
        cluster.editFacts = { #expect($0.count == 1) }
        let late = cluster.commit(shard) {
            _ = $0.add(Marker.closeDay(cluster.day))
            $0.append(firstRefund)
        }
        #expect(late[0].outcome == .dayClosed)
        cluster.expect(.valid)
    }

    @Test func aHeldRowNeedsNoFact() {
        let asked = Self.refund(30, of: paid, sequence: 1 << 32).withAuthorisation(
            .creditor, timeout: Limits.longestTimeout)
        #expect(cluster.decide(asked).outcome == .reserved)
        startAfterRuns()
        cluster.editFacts = { #expect($0.isEmpty) }
        #expect(cluster.decide(Self.refund(20, of: paid, sequence: 1 << 33)).outcome == .refundExceeded)
        #expect(cluster.decide(asked.rejecting(.debitDeclined)).outcome == .debitDeclined)
        #expect(cluster.decide(Self.refund(40, of: paid, sequence: 1 << 34)).outcome == .accepted)
        cluster.checkpointEverywhere(shard)
        cluster.expect(.valid)
    }

    @Test func idsAreFoundInEarlierTables() throws {
        let again = [firstRefund, failed, record(.notedPayment)]
        for _ in 0..<2 {
            for _ in 0..<4 { cluster.round() }
            cluster.commit(shard) { for record in again { $0.append(record) } }
        }
        cluster.settle()
        let (replay, logs) = try cluster.replayed(idSpan: 40)
        let state = cluster.ledger(shard).encodeState()
        withExtendedLifetime((state, logs)) {
            #expect(replay.problem == nil && replay.fault(inState: state.bytes, of: ShardID(UInt16(shard))) == nil)
        }
    }

    // MARK: A later start

    /// The replay will start from a checkpoint whose memtables have none of the first records.
    private func startAfterRuns() {
        cluster.passHorizon(shard)
        cluster.writeRuns(shard)
        cluster.expire()
        cluster.journal = []
    }

    @Test func theRunsConfirmEarlierFacts() {
        startAfterRuns()
        for need in Need.allCases { log(record(need)) }
        #expect(cluster.expect(.valid).takenAsGiven == 0)
        cluster.runs = [:]
        let report = cluster.expect(.valid)
        #expect(report.takenAsGiven >= 3 && report.text.contains("may lack its fact"), "\(report.text)")
    }

    @Test(arguments: Need.allCases)
    func theRunsRefuteAnEarlierFact(need: Need) {
        startAfterRuns()
        log(record(need)) { Self.falsify(&$0, need) }
        expectProblem(need == .row ? "the runs have another row" : "that the runs do not have")
    }

    @Test(arguments: [Need.id, .row])
    func theRunsShowThatAnEarlierFactIsMissing(need: Need) {
        startAfterRuns()
        log(record(need)) { $0 = [] }
        expectProblem(need == .row ? "the runs have another row" : "for lack of a fact again")
    }

    @Test func whatWasPaidBelowTheBorderIsNotCalledUnpaid() {
        for shard in 1...cluster.shardCount {
            cluster.passHorizon(shard)
            cluster.writeRuns(shard)
        }
        startAfterRuns()
        log(Self.refund(40, of: paid, sequence: 1 << 31))
        cluster.journal = [
            #"{"id":"\#(paid.id)","outcome":"unknown","shard":1,"index":0,"slot":0,"window":0,"ledgerTime":0}"#
        ]
        let report = cluster.expect(.unknown)
        #expect(report.overRefundCount == 0 && report.unknownNeverDecided == 0, "\(report.text)")
        #expect(report.text.contains("may have been decided before"), "\(report.text)")
    }

    // MARK: Sorted runs

    /// Writes all runs, and one more that merges them on the first node.
    @discardableResult
    private func merge(_ kind: SortedRunKind, edit: (inout AuditedCluster.SortedRunContent) -> Void = { _ in })
        -> String
    {
        cluster.writeRuns(shard)
        return cluster.writeRun(kind, shard, of: cluster.released[shard]!, on: [0], edit: edit)
    }

    @Test func damageIsOnlyNoted() throws {
        #expect(cluster.decide(Self.refund(1, of: paid, sequence: 1 << 32)).outcome == .accepted)
        cluster.passHorizon(shard)
        merge(.refunds)
        let name = merge(.ids)
        let report = cluster.expect(.valid)
        #expect(report.runsChecked == 6 * cluster.released[shard]!.count + 2 && !report.text.contains("damaged"))
        cluster.runs[0]![name]![3 * 4_096 + 20] ^= 1
        #expect(cluster.expect(.valid).notes.contains { $0.contains("\(name) has 1 damaged block") })
    }

    enum Wrong: CaseIterable { case outcomeByte, outcome, fingerprint, lostSlot, sum, lostRow }

    @Test(arguments: Wrong.allCases)
    func aRunIsNotWhatWasDecided(wrong: Wrong) throws {
        let name = merge(wrong == .sum || wrong == .lostRow ? .refunds : .ids) {
            switch wrong {
            case .outcomeByte: $0.outcomes[5] ^= 1
            case .outcome: $0.words[1] ^= 2 << 48
            case .fingerprint: $0.words[0] ^= 1
            case .lostSlot: $0.words.removeLast(2)
            case .sum: $0.words[3] -= 1
            case .lostRow: $0.words = []
            }
        }
        expectProblem(name)
        cluster.settle()
        let (replay, logs) = try cluster.replayed()
        let faulty = withExtendedLifetime(logs) {
            cluster.runs[0]!.filter { run in
                run.value.withUnsafeBytes { replay.fault(inRun: $0, named: run.key) } != nil
            }
        }
        #expect(Array(faulty.keys) == [name])
    }

    @Test func neighboursDoNotFit() {
        cluster.writeRuns(shard)
        cluster.writeRun(.ids, shard, of: Array(cluster.released[shard]!.suffix(2)), on: [0]) { $0.startDigest += 1 }
        expectProblem("its digest at ordinal")
    }

    @Test func equalNamesHaveOtherBytes() {
        cluster.writeRuns(shard)
        cluster.writeRun(.ids, shard, of: [cluster.released[shard]![0]], on: [2]) { $0.outcomes[0] ^= 1 }
        expectProblem("block 1 is not that of another node's run")
    }
}
