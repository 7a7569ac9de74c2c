import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanText

/// Plants attempts of each `Pattern` among the payments of a load. Money moves on only after it has arrived.
package struct Planter: Sendable {
    private struct Attempt {
        let pattern: Pattern
        let suspects: [Transfer.Account]
        /// What is not sent yet. The first stage is under way.
        var stages: [[Transfer]]
        /// When the next payment may leave, and the pause after it, in nanoseconds.
        var due: UInt64
        let pause: UInt64
        var open = 0
        var rejections = 0
        var accepted: [(id: TransactionID, transfer: Transfer)] = []
        var hasFailed = false

        var canSend: Bool { !hasFailed && stages.first?.isEmpty == false }
    }

    package static let attemptsOfPattern = 5
    /// Banks decline some payments, and the offender tries again. After so many rejections, an attempt has failed.
    private static let mostRejections = 12

    private var attempts: [Attempt] = []
    private var open: [TransactionID: (attempt: Int, transfer: Transfer)] = [:]

    /// - Parameters:
    ///   - senders: the institutions whose certificates the load has.
    ///   - seconds: the length of the load. The attempts begin in its first half.
    package init(population: Population, senders: [ParticipantID], seconds: Double, seed: UInt64) throws(Failure) {
        let inYuan = Set(population.participants.filter { $0.currency == Population.currency }.map(\.id))
        // The net debit caps of small banks are below the planted amounts.
        let banks = population.banks.map(\.participant).filter(inYuan.contains).prefix(16)
        let acquirers = Array(
            population.instructing.map(\.participant).filter { inYuan.contains($0) && senders.contains($0) }.prefix(4))
        guard !banks.isEmpty, acquirers.count >= 2 else {
            throw Failure(
                .experiment, "planted patterns need a bank, and two institutions with certificates, all in CNY")
        }
        var source = PatternSource(
            participants: banks + acquirers, acquirers: acquirers, random: SeededRandom(seed: ~seed))
        for pattern in Pattern.allCases {
            for _ in 0..<Self.attemptsOfPattern {
                let (stages, suspects) = source.attempt(of: pattern)
                attempts.append(
                    Attempt(
                        pattern: pattern, suspects: suspects, stages: stages,
                        due: UInt64(source.random.fraction() * seconds / 2 * 1e9),
                        pause: UInt64(source.number(5...30)) * 1_000_000))
            }
        }
    }

    /// Whether a payment only waits for its time.
    package var hasMore: Bool { attempts.contains(where: \.canSend) }

    /// Whether this payment is planted, and has not ended.
    package func awaits(_ id: TransactionID) -> Bool { open[id] != nil }

    /// The next payment that is due at this time, in nanoseconds from the start of the load.
    package mutating func next(
        at time: UInt64, from generator: inout PaymentGenerator
    ) -> (payment: Instruction, identity: Int)? {
        guard let index = attempts.firstIndex(where: { $0.due <= time && $0.canSend }) else { return nil }
        let transfer = attempts[index].stages[0].removeFirst()
        attempts[index].due = time + attempts[index].pause
        attempts[index].open += 1
        let next = generator.payment(transfer)
        open[next.payment.id] = (index, transfer)
        return next
    }

    /// A payment of the load has ended.
    ///
    /// - Parameter outcome: `nil` = there is none. The payment may still be accepted, so nobody repeats it.
    package mutating func ended(_ id: TransactionID, _ outcome: Outcome?) {
        guard let (index, transfer) = open.removeValue(forKey: id) else { return }
        var attempt = attempts[index]
        attempt.open -= 1
        if outcome == .accepted {
            attempt.accepted.append((id, transfer))
            if attempt.open == 0, attempt.stages[0].isEmpty { attempt.stages.removeFirst() }
        } else {
            attempt.stages[0].append(transfer)
            attempt.rejections += 1
            if outcome == nil || attempt.rejections == Self.mostRejections { attempt.hasFailed = true }
        }
        attempts[index] = attempt
    }

    package var key: PlantedKey {
        var csv = CSVWriter(["attempt", "pattern", "participant", "account", "payment"])
        for (index, attempt) in attempts.enumerated() where attempt.stages.isEmpty {
            for suspect in attempt.suspects {
                let row = ["\(index + 1)", attempt.pattern.rawValue, "\(suspect.participant)", suspect.token.tokenText]
                for (id, transfer) in attempt.accepted where transfer.payer == suspect || transfer.payee == suspect {
                    csv.append(row + ["\(id)"])
                }
            }
        }
        return PlantedKey(csv: csv.text, complete: attempts.count(where: \.stages.isEmpty), attempts: attempts.count)
    }
}

/// The suspects and payments of the complete attempts: those of which every payment was accepted.
package struct PlantedKey: Hashable, Sendable {
    package var csv: String
    package var complete, attempts: Int
}
