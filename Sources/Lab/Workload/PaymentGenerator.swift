import SuanpanClearingModel
import SuanpanFaults

extension LoadAuthorisations {
    /// How long a bank may take to respond, in units of 100 ms.
    package static let usualTimeout: UInt16 = 30
}

/// Draws random payments, in constant time and without allocation. As in reality, a few participants make most of them.
///
/// Agreement debits and gateway payments go from a bank to the institution that sends them. QR payments go from a bank
/// to any institution. Payouts and refunds go from the sending institution to a bank. `Accounts` has the accounts.
package struct PaymentGenerator {
    package enum Step {
        case payment(identity: Int)
        /// Query the outcome of this id.
        case query(TransactionID, identity: Int)
    }

    /// The newest payment.
    package private(set) var instruction = Instruction.queryOrVoid(.none)
    /// The business day for new ids.
    package var day: BusinessDay

    private let isClearingMix: Bool
    /// Whether institutions authorise their own payouts and refunds.
    private let authorisesPayouts: Bool
    let authorisesOthers: Bool
    private var random: SeededRandom
    private var normal = NormalSource()
    private var sequence: UInt64
    private let kinds: AliasTable
    private let institutions: AliasTable
    private let creditors: AliasTable
    private let banks: AliasTable
    private let institutionIDs: [ParticipantID]
    private let identities: [Int]
    private let creditorIDs: [ParticipantID]
    private let bankIDs: [ParticipantID]
    /// The currencies of the debtors. Each payment uses the currency of its debtor.
    private let institutionCurrencies: [UInt16]
    private let bankCurrencies: [UInt16]
    /// How many `Accounts` each bank, sending institution and credited institution has.
    private let customers: [UInt64]
    private let ownBusinesses: [UInt64]
    private let creditorBusinesses: [UInt64]
    private let merchantAmount = LogNormal(median: 2_500, mean: 9_000)
    private let payoutAmount = LogNormal(median: 30_000, mean: 328_000)
    /// The last payments, from which duplicates and queries are taken.
    private var recent: [(instruction: Instruction, identity: Int)] = []
    private static let recentCount = 4_096
    /// Accepted payments that nobody has refunded, with the certificates of their payees.
    private var refundable: [(payment: Instruction, identity: Int)] = []

    private static let kindList: [InstructionKind] = [
        .agreementDebit, .qrMerchantPresented, .qrConsumerPresented, .payout, .gatewayPayment,
    ]

    /// See `LoadConfiguration.largestDebit`.
    var largestDebit = UInt64.max
    /// The time that a payment gives its bank, in units of 100 ms. The bank's own timeout holds if that is longer.
    var bankTimeout: UInt16 = LoadAuthorisations.usualTimeout
    /// `nil` for `LoadCredits.mix`.
    private let choice: CreditorChoice?

    /// - Parameters:
    ///   - identities: for each certificate, the participants that it names. Only these participants send payments.
    ///   - slots: the shard of each participant. `LoadCredits.mix` does not need it.
    ///   - sequence: the first sequence number. Two loads must not use the same ids.
    /// - Returns: `nil` if no certificate names an institution of the population.
    package init?(
        population: Population, identities: [[ParticipantID]], mix: LoadMix, credits: LoadCredits = .mix,
        slots: SlotMap = SlotMap(shardCount: 1), authorisations: LoadAuthorisations = .mix,
        seed: UInt64, day: BusinessDay, sequence: UInt64
    ) {
        let played = population.instructing.compactMap { one in
            identities.firstIndex { $0.contains(one.participant) }.map { (one, $0) }
        }
        guard !played.isEmpty else { return nil }
        isClearingMix = mix == .clearing
        authorisesPayouts = authorisations == .always
        authorisesOthers = authorisations == .always || (authorisations == .mix && mix == .clearing)
        self.day = day
        self.sequence = sequence
        random = SeededRandom(seed: seed)
        kinds = AliasTable(weights: [60, 14.0 * 2 / 3, 14.0 / 3, 12, 3])
        institutions = AliasTable(weights: played.map(\.0.share))
        institutionIDs = played.map(\.0.participant)
        self.identities = played.map(\.1)
        creditors = AliasTable(weights: population.instructing.map(\.share))
        creditorIDs = population.instructing.map(\.participant)
        banks = AliasTable(weights: population.banks.map(\.share))
        bankIDs = population.banks.map(\.participant)
        let currencies = Dictionary(
            population.participants.map { ($0.id, $0.currency) }, uniquingKeysWith: { first, _ in first })
        institutionCurrencies = played.map { currencies[$0.0.participant] ?? Population.currency }
        bankCurrencies = population.banks.map { currencies[$0.participant] ?? Population.currency }
        customers = Accounts.divide(Accounts.customers, among: population.banks)
        ownBusinesses = Accounts.divide(Accounts.businesses, among: played.map(\.0))
        creditorBusinesses = Accounts.divide(Accounts.businesses, among: population.instructing)
        choice = CreditorChoice(credits, population: population, slots: slots)
        if mix == .clearing {
            recent.reserveCapacity(Self.recentCount)
            refundable.reserveCapacity(Self.recentCount)
        }
    }

    /// Whether payments with such creditors are possible. If not, do not call `next`.
    package var canCredit: Bool { choice?.isPossible ?? true }

    /// Whether some of the payments need authorisation.
    package var banksAuthorise: Bool { authorisesPayouts || authorisesOthers }

    /// Draws the next step. A new payment is in `instruction`.
    @inline(__always)
    package mutating func next() -> Step {
        guard isClearingMix else { return .payment(identity: draw()) }
        return nextOfClearing()
    }

    /// Puts a new payment into `instruction`. Returns the identity that sends the payment.
    @inline(__always)
    private mutating func draw() -> Int {
        while true {
            if let identity = drawOne() { return identity }
        }
    }

    /// Tries to make a payment. Returns `nil` if the drawn debtor has no possible creditor.
    @inline(__always)
    private mutating func drawOne() -> Int? {
        let position = institutions.draw(&random)
        let institution = institutionIDs[position]
        let kind = Self.kindList[kinds.draw(&random)]
        let bankPosition = banks.draw(&random)
        let bank = bankIDs[bankPosition]
        let bits = random.next()
        var debtor = bank
        var businesses = ownBusinesses[position]
        switch kind {
        case .payout:
            debtor = institution
            instruction.creditor = bank
        case .qrMerchantPresented, .qrConsumerPresented:
            let acquirer = creditors.draw(&random)
            instruction.creditor = creditorIDs[acquirer]
            businesses = creditorBusinesses[acquirer]
        default: instruction.creditor = institution
        }
        if let choice {
            guard let creditor = choice.draw(for: debtor, &random) else { return nil }
            instruction.creditor = creditor
        }
        instruction.id = newID(debtor: debtor, instructing: institution)
        let gauss = normal.draw(&random)
        instruction.amount =
            kind == .payout
            ? payoutAmount.amount(normal: gauss) : min(largestDebit, merchantAmount.amount(normal: gauss))
        instruction.currency = kind == .payout ? institutionCurrencies[position] : bankCurrencies[bankPosition]
        instruction.kindCode = kind.rawValue
        instruction.drawAccounts(
            isPayout: kind == .payout, customers: customers[bankPosition], businesses: businesses, bits: bits)
        instruction.agreement =
            kind == .agreementDebit ? EarlierAgreement.number(account: instruction.debtorAccount) : 0
        instruction.complete(
            authorised: kind == .payout ? authorisesPayouts : authorisesOthers,
            timeout: kind == .payout ? LoadAuthorisations.usualTimeout : bankTimeout, reference: sequence, bits: bits)
        return identities[position]
    }

    @inline(__always)
    mutating func newID(debtor: ParticipantID, instructing: ParticipantID) -> TransactionID {
        let id = TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence)
        sequence = (sequence + 1) & TransactionID.maximumSequence
        return id
    }

    /// A payment in CNY between given accounts. An institution sends its own payouts and its merchants' sales.
    mutating func payment(_ transfer: Transfer) -> (payment: Instruction, identity: Int) {
        let payer = transfer.payer
        let payee = transfer.payee
        let own = institutionIDs.firstIndex(of: payer.participant)
        let position = own ?? institutionIDs.firstIndex(of: payee.participant) ?? institutions.draw(&random)
        var payment = Instruction(
            id: newID(debtor: payer.participant, instructing: institutionIDs[position]),
            kind: payee.isMerchant ? .qrConsumerPresented : own == nil ? .gatewayPayment : .payout,
            amount: transfer.amount, currency: Population.currency, creditor: payee.participant)
        payment.debtorAccount = payer.token
        payment.creditorAccount = payee.token
        if payee.isMerchant { payment.setMerchant(account: payee.token) }
        payment.complete(
            authorised: own == nil ? authorisesOthers : authorisesPayouts, timeout: LoadAuthorisations.usualTimeout,
            reference: sequence, bits: random.next())
        return (payment, identities[position])
    }

    /// Draws a merchant of a sending institution.
    func drawMerchant(_ random: inout SeededRandom) -> Transfer.Account {
        let position = institutions.draw(&random)
        let rank = Accounts.businessRank(of: ownBusinesses[position], random: UInt32(random.next() >> 32))
        let acquirer = institutionIDs[position]
        return Transfer.Account(
            participant: acquirer, token: Accounts.token(.merchant, at: acquirer, rank: rank), isMerchant: true)
    }

    /// The payment that replaces a failed one. It pays for the same purchase.
    ///
    /// - Parameters:
    ///   - failed: the last record of the failed payment.
    ///   - changesBank: whether the payer now pays from an account at another bank. Where the creditors are not mixed,
    ///     the bank stays the same, because its shard decides who is credited.
    package mutating func resume(_ failed: Instruction, changesBank: Bool) -> Instruction {
        var debtor = failed.id.debtor
        if changesBank, choice == nil, debtor != failed.id.instructing {
            let position = banks.draw(&random)
            let isPossible = bankIDs[position] != failed.creditor && bankCurrencies[position] == failed.currency
            if isPossible { debtor = bankIDs[position] }
        }
        var payment = failed.resumed(as: newID(debtor: debtor, instructing: failed.id.instructing))
        // The payer has an agreement at the other bank too.
        if payment.kind == .agreementDebit, payment.agreement == 0 {
            payment.agreement = EarlierAgreement.number(account: payment.debtorAccount)
        }
        if payment.needsAuthorisation { payment.timeoutOrReason = bankTimeout }
        return payment
    }

    /// The share of the refunds among the payments that `nextOfClearing` does not repeat.
    static let refundShare = 30.0 / 947

    private mutating func nextOfClearing() -> Step {
        // Of 1,000 steps, 50 are queries, 3 are duplicates, 30 are refunds, 1 is a signing, and some are payments that
        // the ledger rejects.
        let dice = random.below(1_000)
        if dice < 53, !recent.isEmpty {
            let (earlier, identity) = recent[Int(random.below(UInt64(recent.count)))]
            if dice < 50 { return .query(earlier.id, identity: identity) }
            instruction = earlier
            return .payment(identity: identity)
        }
        let identity: Int
        if (53..<83).contains(dice), let payee = refund() {
            identity = payee
        } else {
            // An earlier refund may have left its own here.
            instruction.relatedID = .none
            identity = draw()
        }
        // 5% of the payments are rejected, as in a real network. With authorisation, the banks decline most of them.
        let invalid: UInt64 = authorisesOthers ? 15 : 45
        if dice == 83, authorisesOthers, instruction.kind != .payout {
            instruction.makeSigning(maximumAmount: 0, validUntil: .none)
            instruction.agreement = 0
        } else if dice > 83, dice <= 83 + invalid {
            switch (dice - 84) * 9 / invalid {
            case 0..<5: instruction.creditor = ParticipantID(UInt32(Limits.maximumParticipants) + 1)
            case 5..<7: instruction.amount = 0
            default: instruction.currency = instruction.currency == 840 ? 978 : 840
            }
        }
        if recent.count < Self.recentCount {
            recent.append((instruction, identity))
        } else {
            recent[Int(sequence % UInt64(Self.recentCount))] = (instruction, identity)
        }
        return .payment(identity: identity)
    }

    // MARK: - Refunds

    /// Records that a payment of this load was authorised and accepted. The payee may refund it later.
    ///
    /// - Parameter identity: the certificate that has sent the payment.
    @inline(__always)
    package mutating func accepted(_ payment: Instruction, identity: Int) {
        // Merchants refund through their acquirer. Its certificate is there if it has sent the payment itself.
        guard isClearingMix, payment.creditor == payment.id.instructing, payment.merchant != 0 else { return }
        if refundable.count < Self.recentCount { refundable.append((payment, identity)) }
    }

    /// Puts a full refund of a payment into `instruction`. Returns the identity that sends the refund, or `nil` if
    /// there is no payment to refund.
    private mutating func refund() -> Int? {
        guard !refundable.isEmpty else { return nil }
        refundable.swapAt(Int(random.below(UInt64(refundable.count))), refundable.count - 1)
        let (original, identity) = refundable.removeLast()
        let id = newID(debtor: original.creditor, instructing: original.creditor)
        instruction = .refund(original.amount, of: original, id: id)
        if authorisesPayouts {
            instruction.authorisedBy = .debtor
            instruction.timeoutOrReason = LoadAuthorisations.usualTimeout
        }
        return identity
    }
}

extension Instruction {
    /// - Parameter bits: a random number, from which the digest is invented.
    @inline(__always)
    fileprivate mutating func complete(authorised: Bool, timeout: UInt16, reference: UInt64, bits: UInt64) {
        authorisedBy = authorised ? .debtor : .nobody
        timeoutOrReason = authorised ? timeout : 0
        self.reference = reference
        digest = (bits, bits &* 0xBF58_476D_1CE4_E5B9, ~bits, bits &* 0x94D0_49BB_1331_11EB)
    }
}
