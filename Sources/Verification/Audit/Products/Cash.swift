import SuanpanClearingModel

extension RecordBytes {
    /// Whether it is a deposit or a withdrawal.
    @inline(__always) var isCash: Bool { kind == Kind.deposit || kind == Kind.withdrawal }

    /// Whether it is a withdrawal that the central bank has paid out already.
    var isPaidOut: Bool { kind == Kind.withdrawal && timeoutOrReason == 1 }

    var isRightCash: Bool {
        act == .payment && authorisedBy == .nobody && (timeoutOrReason == 0 || isPaidOut) && acceptBy == 0
            && creditor == 0
    }
}

extension ShardModel {
    /// Decides a deposit or a withdrawal.
    func decideCash(_ record: RecordBytes) -> Outcome {
        if record.amount == 0 { return .amountZero }
        if record.amount > 1_000_000_000_000 { return .amountOverLimit }
        let row = accountRows.find(record.debtor)
        let agent = accountRows.find(record.instructing)
        if row < 0 { return .debtorUnknown }
        if agent < 0 { return .instructingUnknown }
        if !accounts[agent].maySend { return .instructingSuspended }
        if accounts[agent].kind != ParticipantKind.settlementAgent.rawValue { return .noPermission }
        let others: [ParticipantKind] = [.indirect, .regulator, .settlementAgent]
        if others.contains(where: { $0.rawValue == accounts[row].kind }) { return .unsupported }
        if accounts[row].currency != record.currency { return .currencyNotAccepted }
        let isDeposit = record.kind == RecordBytes.Kind.deposit
        if record.isPaidOut {
            accounts[row].wasLowered = true
        } else if !isDeposit {
            if !accounts[row].mayWithdraw { return .debtorSuspended }
            if Int128(record.amount) > withdrawable(row) { return .insufficientFunds }
        }

        accounts[row].prefunded += isDeposit ? Int128(record.amount) : -Int128(record.amount)
        tally(record.currency) {
            if isDeposit { $0.deposited += UInt128(record.amount) } else { $0.withdrawn += UInt128(record.amount) }
        }
        acceptedCash += 1
        return .accepted
    }

    /// The most that a participant can withdraw now. The money must still cover the positions of every window that is
    /// not settled.
    private func withdrawable(_ row: Int) -> Int128 {
        let members = (0..<accounts.count).filter { group(of: $0) == row }
        var money = members.reduce(accounts[row].prefunded) { $0 + accounts[$1].settled }
        var lowest = min(money, accounts[row].available - Int128(accounts[row].netDebitCap))
        for report in unsettledReports {
            for line in report.rows where group(of: self.row(line.participant)) == row { money += line.totals.net }
            lowest = min(lowest, money)
        }
        for window in unclosed {
            for member in members { money += totals(of: member, in: window).net }
            lowest = min(lowest, money)
        }
        return lowest
    }

    /// Counts money that the central bank gets or pays.
    func tally(_ currency: UInt16, _ add: (inout AuditReport.Cash) -> Void) {
        add(&cash[currency, default: AuditReport.Cash(currency: currency)])
    }
}
