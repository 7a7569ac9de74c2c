import Testing

/// A bug put in on purpose, and the seed at which its search begins (docs/internals/simulation.md).
struct KnownBug: Sendable, CustomTestStringConvertible {
    var mutation: String
    var seed: UInt64
    /// How long the worlds have faults. Short ones have as many, and are searched faster.
    var seconds = 60
    /// The invariants that it breaks first, of which the one in the document comes first; never a trap or a world that
    /// hangs.
    var foundBy: [String]
    var testDescription: String { mutation }
}

@Suite("The simulator finds a known bug")
struct MutationTests {
    /// How many seeds it may take, from the first.
    private static let bound: UInt64 = 2_000

    static let bugs = [
        KnownBug(
            mutation: "skipLogMatching", seed: 68, seconds: 10, foundBy: ["CommittedNeverChanges", "LogMatching"]),
        KnownBug(mutation: "acknowledgeBeforeSync", seed: 10, foundBy: ["CommittedOnQuorum"]),
        KnownBug(mutation: "dropCreditCursor", seed: 2, foundBy: ["EqualStates"]),
        KnownBug(mutation: "trimUncommitted", seed: 10, foundBy: ["EqualStates", "LedgerModel"]),
        KnownBug(mutation: "forgetVote", seed: 1, foundBy: ["VoteOnce"]),
        KnownBug(
            mutation: "repairTruncates", seed: 39, seconds: 10,
            foundBy: ["DurableRecords", "Liveness", "LeaderCompleteness", "RecoveryHasCause"]),
        KnownBug(
            mutation: "cutBelowSynced", seed: 58, seconds: 10,
            foundBy: ["KeptOverRestarts", "NothingGoesBack", "DurableRecords"]),
        KnownBug(mutation: "applyUncommitted", seed: 1, foundBy: ["CommittedOnQuorum"]),
        KnownBug(mutation: "changeMembershipEarly", seed: 83, seconds: 10, foundBy: ["MembershipAfterCommit"]),
        KnownBug(mutation: "trustNewDisk", seed: 3, foundBy: ["NothingGoesBack", "DurableRecords"]),
        KnownBug(mutation: "followClockLeaps", seed: 16, foundBy: ["DaysKeepTime"]),
        KnownBug(mutation: "notifyDuplicates", seed: 1, foundBy: ["NotifiedPayments"]),
        KnownBug(mutation: "acceptLate", seed: 2, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "closeWithoutStream", seed: 2, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "creditEarly", seed: 78, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "withdrawAvailable", seed: 1, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "forgetSponsored", seed: 1, foundBy: ["LedgerModel"]),
        KnownBug(
            mutation: "forgetRefundSums", seed: 1, foundBy: ["EqualRuns", "EqualStates", "LedgerModel", "NodeStands"]),
        KnownBug(mutation: "resumeReserved", seed: 36, seconds: 10, foundBy: ["PaidOnce"]),
        KnownBug(mutation: "overtakeClaim", seed: 28, foundBy: ["BillPaidOnce"]),
        KnownBug(mutation: "acceptBlocked", seed: 6, seconds: 10, foundBy: ["RightsAtAcceptance"]),
        KnownBug(mutation: "leakOutcomes", seed: 1, foundBy: ["OnlyPartiesLearn"]),
        KnownBug(mutation: "leakRecords", seed: 2, foundBy: ["OnlyPartiesLearn"]),
        KnownBug(mutation: "reserveWithoutCap", seed: 2, seconds: 10, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "importEndsDefault", seed: 2, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "stopTimeouts", seed: 9, foundBy: ["TimeoutsRun", "Liveness"]),
        KnownBug(mutation: "trustClockAtStart", seed: 22, foundBy: ["DaysKeepTime"]),
        KnownBug(mutation: "reuseIdentifiers", seed: 3, foundBy: ["IdentifiersStay"]),
        KnownBug(mutation: "settleWithoutBooking", seed: 1, foundBy: ["SettledOnce"]),
        KnownBug(mutation: "collectTwice", seed: 1, foundBy: ["MoneyAtCentralBank"]),
        KnownBug(mutation: "forgetBlocks", seed: 4, foundBy: ["EqualStates", "LedgerModel", "NodeStands"]),
        KnownBug(mutation: "payBlockedAccount", seed: 4, foundBy: ["BlocksHold"]),
        KnownBug(mutation: "overfillPipeline", seed: 106, foundBy: ["BoundedMemory"]),
        KnownBug(mutation: "skipSecondLookUp", seed: 52, seconds: 10, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "horizonBeforeDurable", seed: 2, seconds: 10, foundBy: ["RunsComplete"]),
        KnownBug(mutation: "dropReservedSlot", seed: 1, foundBy: ["LedgerModel", "RealTimeOrder"]),
        KnownBug(mutation: "dropReservedRefundRow", seed: 36, seconds: 10, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "factBeatsMemory", seed: 8, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "olderRowWins", seed: 1, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "damagedPageIsEmpty", seed: 124, seconds: 10, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "leadWithoutRuns", seed: 257, seconds: 10, foundBy: ["LedgerModel", "RealTimeOrder"]),
        KnownBug(mutation: "ceilingForgottenAtRestore", seed: 2, foundBy: ["EqualStates", "LedgerModel"]),
        KnownBug(mutation: "removeInputsEarly", seed: 1, foundBy: ["RunsComplete"]),
        KnownBug(mutation: "ownCheckpointIsSnapshot", seed: 5, foundBy: ["VoteOnce"]),
        KnownBug(mutation: "noFactFromMemory", seed: 1, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "closedDayDropsUnsealedSlots", seed: 5, seconds: 10, foundBy: ["AcknowledgedOutcomes"]),
        KnownBug(mutation: "promoteBeforeBackfill", seed: 23, seconds: 10, foundBy: ["KeptEntries"]),
        KnownBug(mutation: "removalForgetsLog", seed: 2, seconds: 10, foundBy: ["ElectionSafety"]),
        KnownBug(mutation: "balanceWithoutGain", seed: 24, foundBy: ["MapConverges"]),
        KnownBug(mutation: "reuseCursor", seed: 10, seconds: 10, foundBy: ["OneHistory", "Liveness"]),
        KnownBug(mutation: "allowLostDisk", seed: 243, seconds: 10, foundBy: ["OneHistory"]),
        KnownBug(mutation: "closeBeforeTotals", seed: 13, seconds: 10, foundBy: ["LedgerModel", "NetPositions"]),
        KnownBug(mutation: "bookAgain", seed: 5, seconds: 10, foundBy: ["MoneyAtCentralBank", "NoWindowRefused"]),
        KnownBug(mutation: "checkPaidWithdrawal", seed: 389, seconds: 10, foundBy: ["LedgerModel"]),
        KnownBug(mutation: "leaverNeverCampaigns", seed: 640_421, seconds: 10, foundBy: ["Liveness"]),
        KnownBug(mutation: "forgetsLaterDay", seed: 654_747, seconds: 10, foundBy: ["AcknowledgedOutcomes"]),
    ]

    /// A change of the world moves the seed: the search begins at the one written down, which saves time, and goes on
    /// from there.
    @Test("that is put in, and nothing in the same world without it", arguments: bugs)
    func finds(_ bug: KnownBug) throws {
        let simulator = try Simulator()
        let sweep = try simulator.run([
            "--mutation", bug.mutation, "--from", "\(bug.seed)", "--count", "\(Self.bound)",
            "--duration", "\(bug.seconds)s", "--stop-at-first", "--workers", "1",
        ])
        let found = try #require(sweep.violation, "no seed found \(bug.mutation): \(sweep.text.suffix(2_000))")
        #expect(sweep.status == 1)
        #expect(bug.foundBy.contains(found.invariant), "\(found.invariant) in seed \(found.seed)")
        let sound = try simulator.run(["--seed", "\(found.seed)", "--duration", "\(bug.seconds)s"])
        // Beyond the budget something may stay undecided.
        let mayBeUndecided = sound.text.contains("beyond the budget")
        #expect(
            sound.status == 0 || sound.status == 2 && mayBeUndecided,
            "seed \(found.seed), without a mutation: \(sound.text)")
    }
}
