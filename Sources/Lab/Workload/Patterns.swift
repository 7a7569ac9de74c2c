import SuanpanClearingModel

/// A payment between two given accounts. It has no id yet.
struct Transfer: Hashable, Sendable {
    struct Account: Hashable, Sendable {
        var participant: ParticipantID
        var token: UInt64
        var isMerchant = false
    }

    var payer, payee: Account
    var amount: UInt64
}

/// What a load can plant. The names are those of the oversight rules that look for it.
enum Pattern: String, CaseIterable, Sendable {
    case largeValue = "large-value"
    case structuring
    case fanIn = "fan-in"
    case fanOut = "fan-out"
    case cycle
    case velocity
    case merchantAnomaly = "merchant-anomaly"
}

/// Invents attempts of each pattern. Sizes and amounts vary, and do not follow the rules' thresholds. So the rules miss
/// some attempts.
struct PatternSource {
    /// A stage begins when all payments of the stage before are accepted. The key names the suspects.
    typealias Attempt = (stages: [[Transfer]], suspects: [Transfer.Account])

    /// At least three, so that a cycle can change the participant with each hop.
    let participants: [ParticipantID]
    let acquirers: [ParticipantID]
    var random: SeededRandom

    mutating func attempt(of pattern: Pattern) -> Attempt {
        let suspect = account(.suspect)
        switch pattern {
        case .largeValue:
            let payee = account(.suspect, apartFrom: suspect)
            let parts = number(2...4)
            let amounts = split(yuan(520_000...3_000_000), into: parts)
            return ([amounts.map { Transfer(payer: suspect, payee: payee, amount: $0) }], [suspect, payee])
        case .structuring:
            // CNY 50,000.00 is the amount from which banks in China report cash.
            let payee = account(.suspect, apartFrom: suspect)
            let parts = (0..<number(3...9)).map { _ in
                Transfer(payer: suspect, payee: payee, amount: yuan(44_000...49_990))
            }
            return ([parts], [suspect])
        case .fanIn: return muleRing(suspect)
        case .fanOut:
            let funds = Transfer(
                payer: account(.customer, apartFrom: suspect), payee: suspect, amount: yuan(50_000...400_000))
            return ([[funds], spread(funds, over: number(6...40))], [suspect])
        case .cycle:
            var hops = [Transfer(payer: suspect, payee: suspect, amount: yuan(20_000...200_000))]
            for _ in 0..<number(2...6) {
                let last = hops[hops.count - 1]
                let next = account(.suspect, apartFrom: last.payer, suspect)
                hops[hops.count - 1].payee = next
                hops.append(Transfer(payer: next, payee: suspect, amount: afterCut(last.amount)))
            }
            return (hops.map { [$0] }, hops.map(\.payer))
        case .velocity:
            // A thief goes shopping with a stolen phone.
            let purchases = (0..<number(15...60)).map { _ in
                Transfer(payer: suspect, payee: merchant(.merchant, apartFrom: suspect), amount: yuan(50...1_000))
            }
            return ([purchases], [suspect])
        case .merchantAnomaly:
            // A small shop begins to cash out other people's accounts.
            let shop = merchant(.suspect)
            return (
                [pay(shop, number(8...20), times: 10...100), pay(shop, number(10...40), times: 1_000...9_000)], [shop]
            )
        }
    }

    /// One large theft and many small ones reach a collector. The money passes through two or three chains of mules.
    /// Each mule keeps a cut, and the last one everything.
    private mutating func muleRing(_ collector: Transfer.Account) -> Attempt {
        var stages = [pay(collector, 1, times: 150_000...250_000), pay(collector, number(8...30), times: 500...5_000)]
        let loot = stages.joined().reduce(0) { $0 + $1.amount }
        var hop = spread(Transfer(payer: collector, payee: collector, amount: loot), over: number(2...3))
        for _ in 0..<number(2...4) {
            stages.append(hop)
            hop = hop.flatMap { spread($0, over: 1) }
        }
        stages.append(hop)
        return (stages, [collector] + stages.dropFirst(2).joined().map(\.payee))
    }

    /// Payments of honest customers, in a range of yuan.
    private mutating func pay(_ payee: Transfer.Account, _ count: Int, times range: ClosedRange<Int>) -> [Transfer] {
        (0..<count).map { _ in Transfer(payer: account(.customer, apartFrom: payee), payee: payee, amount: yuan(range))
        }
    }

    /// The payee keeps a cut, and passes the rest on to new accounts.
    private mutating func spread(_ received: Transfer, over count: Int) -> [Transfer] {
        split(afterCut(received.amount), into: count).map {
            Transfer(payer: received.payee, payee: account(.suspect, apartFrom: received.payee), amount: $0)
        }
    }

    /// A payment within one participant would not reach the network.
    private mutating func account(_ holder: Accounts.Holder, apartFrom others: Transfer.Account...) -> Transfer.Account
    {
        account(holder, at: participants.filter { id in !others.contains { $0.participant == id } })
    }

    private mutating func merchant(_ holder: Accounts.Holder, apartFrom other: Transfer.Account? = nil)
        -> Transfer.Account
    {
        var shop = account(holder, at: acquirers.filter { $0 != other?.participant })
        shop.isMerchant = true
        return shop
    }

    private mutating func account(_ holder: Accounts.Holder, at choices: [ParticipantID]) -> Transfer.Account {
        let participant = choices[number(0...choices.count - 1)]
        // Honest accounts with such a rank exist at all large participants.
        let rank = random.below(holder == .suspect ? 1 << 40 : 10_000)
        return Transfer.Account(participant: participant, token: Accounts.token(holder, at: participant, rank: rank))
    }

    private mutating func split(_ amount: UInt64, into count: Int) -> [UInt64] {
        let weights = (0..<count).map { _ in UInt64(number(10...30)) }
        return weights.map { amount * $0 / weights.reduce(0, +) }
    }

    private mutating func afterCut(_ amount: UInt64) -> UInt64 { amount * UInt64(number(920...995)) / 1_000 }

    /// In minor units.
    private mutating func yuan(_ range: ClosedRange<Int>) -> UInt64 { UInt64(number(range)) * 100 }

    mutating func number(_ range: ClosedRange<Int>) -> Int { range.lowerBound + Int(random.below(UInt64(range.count))) }
}
