import SuanpanClearingModel
import SuanpanClientCore
import SuanpanLedger
import SuanpanSettlement
import SuanpanTestKit
import SuanpanWire
import Testing

/// Real ledgers, a central bank and two settlement agents, in random order. Any ledgers may go back to an earlier
/// entry, which begins an epoch. Agents die, days pass, and copies of transfers and of their replies come late.
struct LossyNetwork {
    /// A shard with its log.
    private final class Shard {
        private(set) var ledger: ShardLedger
        private var log: [(entry: Slab, term: Term, record: Instruction?)] = []
        /// What a leader would read from its log for a duplicate.
        private var decided: [TransactionID: Decision] = [:]

        init(_ id: ShardID, of count: Int) {
            var options = LedgerOptions(retainedClosedDays: 1, reservations: 16)
            (options.runRecords, options.ceilings) = (1_024, 16)
            ledger = ShardLedger(
                shard: id, cluster: testCluster, slots: SlotMap(shardCount: count), shardCount: count,
                calendar: ClearingCalendar(), options: options)
        }

        /// The first entry has the participants, and stays.
        func lose(_ entries: Int) {
            let kept = log.prefix(max(1, log.count - entries))
            (ledger, log, decided) = (Shard(ledger.shard, of: ledger.shardCount).ledger, [], [:])
            for (entry, term, record) in kept { _ = apply(entry, term, record) }
        }

        func apply(_ entry: Slab, _ term: Term, _ record: Instruction?) -> RecordResult {
            var decisions: [Decision] = []
            log.append((entry, term, record))
            ledger.apply(entry, index: LogIndex(UInt64(log.count)), term: term, decisions: &decisions)
            guard let record, let new = decisions.first else { return .unknown }
            if ledger.isExpired(record.id.day) { return .expired }
            if decided[record.id] == nil, new.outcome?.isKept == true { decided[record.id] = new }
            return .decided(decided[record.id] ?? new)
        }
    }

    private static let agent = ParticipantID(9)
    private static let banks = (UInt32(1)...5).map { SuanpanTestKit.bank($0, netDebitCap: $0 % 2 == 1 ? 0 : 100) }
    private static let payers = banks + [sponsored(1, by: 2)]

    private var random: SeededRandom
    private let shards: [Shard]
    private var directory = DirectoryLedger(cluster: testCluster, maximumParticipants: 10)
    private var directoryLog: [(entry: Slab, term: Term)] = []
    private var agents: [SettlementAgent]
    private(set) var bank = CentralBank()
    private var now = noon
    private var sequence: UInt64 = 0
    /// Every form in which a transfer was sent, and every reply.
    private var sent: [(transfer: CentralBank.Transfer, result: RecordResult)] = []
    private var shown: [Epoch: CentralBank.Difference] = [:]

    private var term: Term { Term.start(of: bank.epoch).next }
    private var today: BusinessDay { ClearingCalendar().day(at: now) }
    private let newAgent: SettlementAgent

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        let count = 2 + Int(random.below(2))
        shards = (1...UInt16(count)).map { Shard(ShardID($0), of: count) }
        newAgent = SettlementAgent(cluster: testCluster, shards: count, slots: SlotMap(shardCount: count))
        agents = [newAgent, newAgent]
        let all = Self.payers + [Participant(id: Self.agent, kind: .settlementAgent, currency: 156, netDebitCap: 0)]
        let last = DirectoryVersion(UInt64(all.count))
        let update = DirectoryUpdate(
            after: .zero, through: last, newest: last, calendar: ClearingCalendar(), secret: testSecret,
            participants: zip(1..., all).map { Versioned(version: DirectoryVersion($0), record: $1) }, permissions: [])
        for shard in shards {
            var builder = EntryBuilder()
            var sequence = shard.ledger.sequence
            _ = builder.add(update)
            _ = shard.apply(sequence.seal(&builder, wall: now, flush: false), term, nil)
        }
    }

    private mutating func below(_ bound: Int) -> Int { Int(random.below(UInt64(bound))) }
    private mutating func pick<Item>(_ items: [Item]) -> Item { items[below(items.count)] }

    mutating func step() throws {
        switch below(100) {
        case 0: lose()
        case 1: agents[below(2)] = newAgent
        case 2, 3: now = WallTime(now.rawValue + 86_400_000_000)
        case 4...6: _ = perform(.cutOff(directory.windows.open.next))
        case 7...16:
            let (owner, amount, isWithdrawal) = (pick(Self.banks), 1 + random.below(90), below(2) == 0)
            _ = try? bank.open(amount, of: owner, by: Self.agent, isWithdrawal: isWithdrawal, on: today, at: now)
        case 17...30: for transfer in bank.openTransfers.suffix(1) { try send(transfer, isReplyLate: below(4) == 0) }
        case 31...34 where !sent.isEmpty: try send(pick(sent).transfer, isReplyLate: false)
        case 35...38 where !sent.isEmpty:
            let (transfer, result) = pick(sent.suffix(5))
            _ = try bank.received(result, of: transfer, today: today)
        case 39...55:
            sequence += 1
            let (debtor, creditor) = (pick(Self.payers).id, pick(Self.payers).id)
            let id = TransactionID(debtor: debtor, instructing: debtor, day: today, sequence: sequence)
            _ = submit(
                Instruction(id: id, kind: .payout, amount: 1 + random.below(60), currency: 156, creditor: creditor))
        case 56...65: entry(on: pick(shards))
        default:
            let agent = below(2)
            for _ in 0...below(4) { try step(ofAgent: agent) }
        }
    }

    /// Nothing fails any more, and everything is settled. Then the central bank's accounts equal the ledger's.
    mutating func finish() throws {
        for _ in 0..<3 { for transfer in bank.openTransfers { try send(transfer, isReplyLate: false) } }
        // Only the difference ends a transfer whose day is forgotten.
        if !bank.openTransfers.isEmpty { lose() }
        _ = perform(.cutOff(directory.windows.open.next))
        var steps = 0
        while bank.awaitsDifference
            || shards.contains(where: { $0.ledger.settledThrough.next < directory.windows.open })
        {
            steps += 1
            try #require(steps < 2_000, "settlement stands still at \(agents[0].step)")
            switch try step(ofAgent: 0) {
            case .waiting, .idle: for shard in shards { entry(on: shard) }
            default: break
            }
        }
        // No late copy changes anything.
        for (transfer, _) in sent where bank.epoch > .zero { try send(transfer, isReplyLate: false) }
        #expect(bank.openTransfers.isEmpty)
        for owner in Self.banks.map(\.id) {
            let positions = Self.payers.filter { $0.id.direct == owner }.map {
                home(of: $0.id).ledger.position(of: $0.id)
            }
            #expect(
                positions.map { $0.prefunded + $0.settled }.reduce(0, +) == bank.balance(of: owner), "bank \(owner)")
        }
    }

    // MARK: Ledgers

    private mutating func lose() {
        let depth = pick([3, 12, 60])
        for shard in shards where below(3) > 0 { shard.lose(below(depth)) }
        let kept = directoryLog.dropLast(below(2) * below(4))
        (directory, directoryLog) = (DirectoryLedger(cluster: testCluster, maximumParticipants: 10), [])
        for (entry, term) in kept { _ = applyToDirectory(entry, term) }
        bank.record(bank.epoch.next)
        var begins = EpochBegins()
        for shard in shards { begins.windows.raise(to: shard.ledger.windowState) }
        _ = command { _ = $0.add(begins) }
    }

    private mutating func applyToDirectory(_ entry: Slab, _ term: Term) -> WindowReply {
        var replies: [DirectoryReply] = []
        directoryLog.append((entry, term))
        directory.apply(entry.bytes, index: LogIndex(UInt64(directoryLog.count)), term: term, replies: &replies)
        guard case .window(let reply) = replies.first else { preconditionFailure("every command is about windows") }
        return reply
    }

    private mutating func command(_ fill: (inout EntryBuilder) -> Void) -> WindowReply {
        var builder = EntryBuilder()
        var sequence = directory.sequence
        fill(&builder)
        return applyToDirectory(sequence.seal(&builder, wall: now, flush: false), term)
    }

    private mutating func perform(_ operation: WindowOperation?) -> WindowReply {
        guard let operation else { return directory.windowReply(.done) }
        return command { _ = $0.add(operation) }
    }

    private func home(of id: ParticipantID) -> Shard { shards[Int(shards[0].ledger.slots.home(of: id).rawValue) - 1] }

    /// A leader answers only in its own epoch.
    private mutating func leader(_ shard: Shard) -> ShardLedger {
        if shard.ledger.epoch < bank.epoch { entry(on: shard) }
        return shard.ledger
    }

    private mutating func submit(_ record: Instruction) -> RecordResult {
        entry(on: home(of: record.id.debtor), record)
    }

    /// One entry, with whatever has arrived for the shard.
    @discardableResult
    private mutating func entry(on shard: Shard, _ record: Instruction? = nil) -> RecordResult {
        let ledger = shard.ledger
        var builder = EntryBuilder()
        var sequence = ledger.sequence
        if let record { builder.append(record) }
        for marker in ledger.dueMarkers(at: now) { _ = builder.add(marker) }
        for other in shards where other !== shard && below(3) > 0 {
            if let confirmation = other.ledger.confirmation(for: ledger.shard) { _ = builder.add(confirmation) }
            for batch in other.ledger.unconfirmedBatches(to: ledger.shard) { _ = builder.add(batch) }
        }
        if below(3) > 0 { sequence.windows.raise(to: directory.windows) }
        return shard.apply(sequence.seal(&builder, wall: now, flush: below(3) > 0), term, record)
    }

    // MARK: Settlement

    /// As the cash commands do.
    private mutating func send(_ transfer: CentralBank.Transfer, isReplyLate: Bool) throws {
        let result = submit(transfer.record)
        sent.append((transfer, result))
        if !isReplyLate { _ = try bank.received(result, of: transfer, today: today) }
    }

    @discardableResult
    private mutating func step(ofAgent number: Int) throws -> SettlementAgent.Progress {
        var agent = agents[number]
        defer { agents[number] = agent }
        do {
            switch agent.step {
            case .windows(let operation): return try agent.received(perform(operation))
            case .report(let request): return try agent.received(reply(to: request))
            case .position(let id): return agent.received(leader(home(of: id)).position(of: id))
            case .reopen: return agent.received(OperateReply(.done))
            case .change: return agent.received(DirectoryVersion.zero)
            case .submit(let records):
                for record in records.prefix(1 + below(8)) {
                    let result = submit(record)
                    agent.received(below(30) == 0 ? .unknown : result, of: record.id)
                }
                return .advanced
            case .visit:
                let progress = try agent.visit(&bank, as: Self.agent, on: today, at: now)
                guard case .unconfirmed(let difference) = progress else { return progress }
                #expect(shown[difference.epoch] ?? difference == difference, "the difference stays as it was shown")
                shown[difference.epoch] = difference
                if below(2) == 0 { agent.confirmed = difference.digestText }
                return progress
            case .book(let settlement):
                let booking = try bank.settle(settlement, at: now)
                #expect(booking.difference == (settlement.isCumulative ? shown[settlement.epoch] : nil))
                return agent.received(below(5) == 0 ? nil : booking)
            }
        } catch CentralBank.Refusal.oldEpoch {
            agent.receivedNothing()
            return .advanced
        }
    }

    private mutating func reply(to request: ReportRequest) -> ReportReply {
        let (ledger, window) = (leader(shards[Int(request.shard.rawValue) - 1]), request.window)
        let report = request.isCumulative ? ledger.cumulativeReport(through: window) : ledger.report(of: window)
        var reply = ReportReply(
            report != nil || window == .zero ? .found : window > ledger.closedThrough ? .notClosed : .forgotten,
            shard: ledger.shard, windows: ledger.windowState, closed: ledger.closedThrough, hash: report?.hash ?? 0,
            rows: report?.rows ?? [])
        (reply.epoch, reply.epochWindow) = (ledger.epoch, ledger.epochStarts.last?.window ?? .zero)
        return reply
    }
}
