import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Simulates the operators. They fill the directory, change it while it is in use, and move leaderships.
struct SimulatedOperator {
    private let parameters: WorldParameters
    var random: SeededRandom
    /// Changes that the directory has not acknowledged yet. They are sent until it does.
    var changes: [DirectoryChange] = []
    var isLoaded = false
    /// The request that waits for its reply, and its number of changes.
    var changesUnderWay: (token: UInt64, count: Int)?
    var nextToken: UInt64 = 1
    var isChanging = false
    /// The participant that the operators have declared in default.
    private var defaulter: ParticipantID?
    /// While this is true, the operators send changes that harm nobody.
    var isRestoring = false
    /// The directory's version after the last acknowledged change.
    var version = DirectoryVersion.zero

    init(parameters: WorldParameters, seed: UInt64) {
        self.parameters = parameters
        random = SeededRandom(seed: seed)
        for number in 1...UInt32(parameters.participants) {
            var participant = usual(number)
            if random.below(100) < parameters.poorParticipants { lowerCap(&participant, to: 200_000) }
            changes.append(.participant(participant))
        }
        if parameters.hasSettlement { addAgent() }
        changes.append(
            .participant(Participant(id: parameters.indirect, kind: .indirect, currency: 156, netDebitCap: 1 << 50)))
        changes.append(
            .permission(
                Permission(
                    instructing: ParticipantID(1), debtors: .every(.bank), maximumAmount: 9_000, dailyCap: 400_000)))
        for bank in Self.waryBanks { changes.append(permission(over: bank)) }
        if parameters.hasHostile { changes += HostileParticipant.victims.map { Self.hostile(over: $0, .active) } }
        if parameters.hasHostile { changes += HostileParticipant.forbiddenMerchants.map { .merchant($0) } }
        changes.append(merchant())
        if parameters.hasBlocks { changeBlocks() }
    }

    mutating func addAgent() {
        let agent = Participant(id: parameters.agent, kind: .settlementAgent, currency: 156, netDebitCap: 0)
        changes.append(.participant(agent))
    }

    /// These banks decide for themselves what the first participant may debit.
    private static let waryBanks: [UInt32] = [3, 4, 5, 6]

    /// A permission for the first participant to debit one bank: often only small amounts, and sometimes none at all.
    private mutating func permission(over bank: UInt32) -> DirectoryChange {
        .permission(
            Permission(
                instructing: ParticipantID(1), debtors: .one(ParticipantID(bank)), maximumAmount: 9_000,
                floorLimit: random.within(0...9_000), dailyCap: bank.isMultiple(of: 2) ? 100_000 : 0,
                status: random.pick(PermissionStatus.allCases)))
    }

    /// A permission of the hostile participant. It may keep about three debits reserved.
    private static func hostile(over bank: UInt32, _ status: PermissionStatus) -> DirectoryChange {
        .permission(
            Permission(
                instructing: HostileParticipant.id, debtors: .one(ParticipantID(bank)), maximumAmount: 9_000,
                reservedCap: 15_000, status: status))
    }

    /// Stops the hostile participant or one of its banks, or lets them pay again. Or imports an old row of a bank that
    /// is in default.
    private mutating func intervene() -> DirectoryChange {
        let bank = random.pick(HostileParticipant.victims)
        switch random.below(3) {
        case 0: return Self.hostile(over: bank, random.oneIn(2) ? .blocked : .active)
        case 1:
            var hostile = usual(HostileParticipant.id.rawValue)
            if random.oneIn(3) { hostile.status = .suspended }
            return .participant(hostile)
        default:
            guard let known = defaulter else {
                defaulter = ParticipantID(bank)
                return .defaulted(ParticipantID(bank), true)
            }
            if random.oneIn(2) { return .participant(usual(known.rawValue)) }
            defaulter = nil
            return .defaulted(known, false)
        }
    }

    /// A new merchant, or another state of a known one. No shard may notice it.
    private mutating func merchant() -> DirectoryChange {
        let number = 1 + random.below(20)
        return .merchant(
            Merchant(
                id: MerchantID(number), acquirer: anyone().id, account: random.next(), category: 5_462,
                status: random.pick(MerchantStatus.allCases), name: "Shop \(number)", city: "杭州",
                country: parameters.hasBills ? "CN" : "", latinCity: parameters.hasBills ? "Hangzhou" : ""))
    }

    /// A profile for one of a few participants. Its identifiers come from a small set, so they are often taken.
    mutating func profile() -> DirectoryChange {
        let id = ParticipantID(UInt32(random.within(5...8)))
        let bic = random.oneIn(4) ? "" : "BNK\(random.below(8))CNBJ\(random.pick(["", "XXX"]))"
        let member = random.oneIn(2) ? "" : "0\(random.below(4))"
        return .profile(
            ParticipantProfile(
                participant: id, name: "银行 \(id)", bic: bic, clearingSystem: member.isEmpty ? "" : "CNAPS",
                memberID: member, codePrefix: random.oneIn(4) ? "1\(random.below(4))" : ""))
    }

    /// Blocks a few accounts of the participants that pay most, or lifts their blocks. Often a new block takes the row
    /// of a lifted one before any shard has seen it empty.
    mutating func changeBlocks() {
        for _ in 0...random.below(5) {
            let participant = random.oneIn(9) ? parameters.indirect : ParticipantID(UInt32(random.within(1...8)))
            let block = AccountBlock(
                participant: participant, account: random.within(1...WorldParameters.accounts),
                scope: random.oneIn(2) ? .lifted : random.pick([.paying, .receiving, .both]))
            changes.append(.block(block))
        }
    }

    /// Perhaps plans some changes of the directory.
    mutating func drawChanges() {
        if parameters.hasProfiles, random.oneIn(3) {
            changes.append(profile())
        } else if parameters.hasBlocks, random.oneIn(5) {
            changeBlocks()
        } else if random.oneIn(parameters.changePace) {
            changes.append(change())
        }
    }

    /// One change during operation: a bank gives another permission; a merchant changes; or a participant gets another
    /// limit or stand-in, is suspended, or becomes active again.
    mutating func change() -> DirectoryChange {
        if parameters.hasHostile, random.oneIn(2) { return intervene() }
        if random.oneIn(4) { return permission(over: random.pick(Self.waryBanks)) }
        if random.oneIn(8) { return merchant() }
        var participant = anyone()
        switch random.below(4) {
        case 0: lowerCap(&participant, to: 1_000_000)
        case 1: participant.status = random.pick([.suspended, .sendSuspended, .closing])
        case 2 where random.oneIn(2): return .standIn(participant.id, !random.oneIn(3))
        default: break
        }
        return .participant(participant)
    }

    /// Makes all participants active again, with their usual net debit caps.
    mutating func restoreParticipants() {
        for number in 1...UInt32(parameters.participants) { changes.append(.participant(usual(number))) }
        if let defaulter { changes.append(.defaulted(defaulter, false)) }
    }

    /// A random participant, active and with its usual net debit cap.
    mutating func anyone() -> Participant {
        let number = UInt32(1 + random.below(UInt64(parameters.participants)))
        return usual(number)
    }

    /// Usually a participant may owe as much as it likes. In some worlds it may owe nothing, whatever happens.
    private func usual(_ number: UInt32) -> Participant {
        let id = ParticipantID(number)
        return Participant(
            id: id, kind: number <= 2 ? .paymentInstitution : .bank, currency: parameters.currency(of: id),
            netDebitCap: parameters.isPrefunded ? 0 : 1 << 50,
            responseTimeout: parameters.hasPromptBanks ? 30 : [1, 5, 10, 20][Int(number % 4)])
    }

    /// Gives a participant a random net debit cap, unless it may owe nothing.
    private mutating func lowerCap(_ participant: inout Participant, to most: UInt64) {
        let netDebitCap = random.within(0...most)
        if !parameters.isPrefunded { participant.netDebitCap = netDebitCap }
    }
}

extension World {
    /// Sends a request of the operator. Returns its token.
    @discardableResult
    func order(_ request: some Request) -> UInt64 {
        let token = simulatedOperator.nextToken
        simulatedOperator.nextToken += 1
        office.call(request, token: token, timeout: 2_000_000, in: self)
        return token
    }

    /// Runs five times in a simulated second.
    func operatorTick() {
        defer { queue.push(.operatorTick, at: now + 200_000) }
        orderCutOff()
        if simulatedOperator.changesUnderWay == nil, !simulatedOperator.changes.isEmpty {
            let changes = Array(simulatedOperator.changes.prefix(16))
            let token = order(DirectoryChangeRequest(changes: changes))
            simulatedOperator.changesUnderWay = (token, changes.count)
        }
        if simulatedOperator.isChanging, simulatedOperator.changes.isEmpty { simulatedOperator.drawChanges() }
        if simulatedOperator.isRestoring, simulatedOperator.changes.isEmpty, simulatedOperator.random.oneIn(5) {
            simulatedOperator.changes.append(.participant(simulatedOperator.anyone()))
        }
        continueEdits()
        continueRecovery()
        watchLogs()
    }

    func operatorCallEnded(_ call: CallCompletion) {
        if call.token == cutOffs.token { return cutOffs.observed(windowReply(call.result)) }
        if call.token == mapEditor.token { return editorCallEnded(call.result) }
        if editorsCallEnded(call) { return }
        guard let (token, count) = simulatedOperator.changesUnderWay, token == call.token else { return }
        // Changes without an acknowledgement are sent again. Each change contains the new state of a participant, so it
        // is idempotent.
        if let reply = call.result.reply(as: DirectoryChangeReply.self) {
            // A recovered directory may have lost the participant that a change names.
            func isLost(_ change: DirectoryChange, _ error: DirectoryError) -> Bool {
                let participant: ParticipantID
                switch (change, error) {
                case (.profile(let profile), .unknownParticipant): participant = profile.participant
                case (.block(let block), .unknownParticipant): participant = block.participant
                case (.merchant(let merchant), .unknownAcquirer): participant = merchant.acquirer
                case (.defaulted(let id, _), .unknownDebtor), (.standIn(let id, _), .unknownDebtor): participant = id
                case (.permission(let permission), .unknownInstructing): participant = permission.instructing
                case (.permission(let permission), .unknownDebtor):
                    guard case .one(let debtor) = permission.debtors else { return false }
                    participant = debtor
                default: return false
                }
                return map.lostIn(.directory) > .zero
                    && checker.replay.version(of: participant).map { $0 > reply.version } ?? true
            }
            let isRight = reply.failures.allSatisfy {
                $0.error == .identifierTaken || isLost(simulatedOperator.changes[$0.change], $0.error)
            }
            if !isRight {
                fail("DirectoryTakesChanges", "the directory accepts every valid change", "\(reply.failures)")
            }
            simulatedOperator.version = max(simulatedOperator.version, reply.version)
            // A failure refuses the whole request. The other changes are sent again.
            for failure in reply.failures.reversed() { simulatedOperator.changes.remove(at: failure.change) }
            if reply.failures.isEmpty {
                for case .profile(let profile) in simulatedOperator.changes.prefix(count) {
                    checker.acknowledged(profile, currency: parameters.currency(of: profile.participant))
                }
                simulatedOperator.changes.removeFirst(count)
            }
            if simulatedOperator.changes.isEmpty { simulatedOperator.isLoaded = true }
        }
        simulatedOperator.changesUnderWay = nil
    }

    private func windowReply(_ result: CallResult) -> WindowReply? {
        guard let reply = result.reply(as: WindowReply.self) else { return nil }
        checker.observed(reply)
        return reply
    }

    func orderTransfer(_ shard: ShardID, to node: NodeID?) {
        order(OperateRequest(.transferLeadership(shard: shard, to: node)))
    }
}
