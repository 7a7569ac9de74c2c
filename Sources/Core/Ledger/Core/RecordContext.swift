import SuanpanClearingModel

/// What `RecordContext.check` has found out about a payment. Participants and permissions are slots of their tables.
struct CheckedPayment {
    var amount: UInt64 = 0
    var debtor = 0
    var creditor = 0
    var instructing = 0
    /// The debtor's sponsor; −1 = there is none.
    var sponsor = -1
    /// The permission that allows the payment; −1 = the debtor instructs it.
    var permission = -1
    /// The permission whose daily cap counts the payment; −1 = there is none.
    var cappedPermission = -1
}

/// Decides payments. It has the addresses and values that this needs, which are read once for each entry.
///
///     payment ──► check ──► no authorisation ──► take, book ──► accepted
///                   │  └──► authorisation ──► ShardLedger.reserve
///                   └─────► any other outcome
///
/// Every address is used only with slots and cells from the tables of the same ledger. The addresses stay valid,
/// because these tables do not grow while records are applied. Only the sums under caps can grow, and their view
/// allows for that.
struct RecordContext {
    let fingerprint: Fingerprint
    let accounts: UnsafeMutablePointer<AccountRow>
    let parties: Parties
    let ids: NumberTable.Reader
    let permissions: UnsafeMutablePointer<PermissionRow>
    let specificPermissions: NumberTable.Reader
    let classPermissions: NumberTable.Reader
    /// `nil` = no account is blocked. A strong reference would be counted whenever the context is copied.
    let blocks: Unmanaged<BlockTable>?
    let positions: UnsafeMutablePointer<Position>
    let cells: UnsafeMutablePointer<OpenCredits.Cell>
    let cellBits: UnsafeMutablePointer<UInt64>
    let lineCounts: UnsafeMutablePointer<UInt32>
    let ledgerTime: UInt64
    let version: ClusterVersion

    /// Changes nothing. The first rule that applies gives the outcome. docs/reference/entries.md, "Records", lists the
    /// rules in their order.
    ///
    /// - Parameter needsAmount: whether the amount must not be 0.
    @inline(__always)
    func check(
        _ record: RecordView, _ day: UnsafeMutablePointer<DayRow>, _ payment: inout CheckedPayment,
        needsAmount: Bool = true
    ) -> Outcome {
        let debtorID = UInt64(record.id.debtor.rawValue)
        let instructingID = UInt64(record.id.instructing.rawValue)
        let debtorSlot = ids.find(debtorID)
        if debtorSlot >= 0, accounts[debtorSlot].rights & AccountRow.decides == 0 { return .unsupported }

        let acceptBy = UInt64(record.acceptBy)
        if acceptBy != 0, ledgerTime > day.pointee.start &+ acceptBy &* 1_000 { return .acceptByPassed }
        if record.authorisedBy != .nobody, day.pointee.isClosing { return .acceptByPassed }
        let amount = record.amount
        if needsAmount, amount == 0 { return .amountZero }
        if amount > Limits.maximumAmount { return .amountOverLimit }

        let creditorSlot = ids.find(UInt64(record.creditor.rawValue))
        let instructingSlot = instructingID == debtorID ? debtorSlot : ids.find(instructingID)
        if debtorSlot < 0 { return .debtorUnknown }
        if creditorSlot < 0 { return .creditorUnknown }
        if instructingSlot < 0 { return .instructingUnknown }
        let debtor = accounts + debtorSlot
        let creditor = accounts + creditorSlot
        let rights = checkRights(
            debtor: debtorSlot, creditor: creditorSlot, instructing: instructingSlot, kind: record.kindCode,
            &payment.permission)
        guard rights == .accepted else { return rights }
        if debtorSlot == creditorSlot { return .sameParticipant }
        let currency = record.currency
        if debtor.pointee.currency != currency || creditor.pointee.currency != currency { return .currencyNotAccepted }
        if let blocks, version < .second, let refusal = blocks.takeUnretainedValue().refusal(of: record, in: version) {
            return refusal
        }

        if instructingSlot != debtorSlot {
            let permission = payment.permission
            if amount > permissions[permission].maximumAmount { return .permissionLimitExceeded }
            let floorLimit = permissions[permission].floorLimit(withStandIn: debtor.pointee.hasStandIn)
            if amount > floorLimit, record.authorisedBy != .debtor { return .authorisationRequired }
            let cap = permissions[permission].dailyCap
            if cap != 0 {
                let used = day.pointee.caps.used(holder: permission, debtor: debtorSlot)
                if used > cap || amount > cap - used { return .permissionLimitExceeded }
                payment.cappedPermission = permission
            }
        }

        let money = Int128(amount)
        let sponsorSlot = Int(debtor.pointee.sponsorSlot)
        if debtor.pointee.available < money { return .insufficientFunds }
        if sponsorSlot >= 0, accounts[sponsorSlot].available < money { return .insufficientFunds }
        payment.amount = amount
        payment.debtor = debtorSlot
        payment.creditor = creditorSlot
        payment.instructing = instructingSlot
        payment.sponsor = sponsorSlot
        return .accepted
    }

    /// Why a block stops a payment that has passed all other rules; `nil` = none does. Blocks come last, so that a
    /// payment that cannot be paid tells nothing about an account. Version 1 has them in `check`.
    @inline(__always)
    func checkBlocks(_ record: RecordView) -> Outcome? {
        guard let blocks, version >= .second else { return nil }
        return blocks.takeUnretainedValue().refusal(of: record, in: version)
    }

    /// Whether these accounts may take part in a payment now. The ledger checks this when the payment arrives, and
    /// again when the authoriser approves.
    ///
    /// - Parameter permission: is set to the permission that decides, unless the debtor instructs the payment.
    @inline(__always)
    func checkRights(debtor: Int, creditor: Int, instructing: Int, kind: UInt8, _ permission: inout Int) -> Outcome {
        // The permission comes first: without one, nobody learns that the debtor is suspended or in default.
        if instructing != debtor {
            let holder = UInt64(accounts[instructing].id)
            permission = specificPermissions.find(holder | UInt64(accounts[debtor].id) << 32)
            if permission < 0 || permissions[permission].status == PermissionStatus.withdrawn.rawValue {
                permission = classPermissions.find(holder | UInt64(accounts[debtor].kind) << 32)
            }
            guard permission >= 0, permissions[permission].status == PermissionStatus.active.rawValue,
                permissions[permission].kinds &>> UInt64(kind) & 1 == 1
            else { return .noPermission }
        }
        let sponsor = Int(accounts[debtor].sponsorSlot)
        if accounts[debtor].rights & AccountRow.maySend == 0 { return .debtorSuspended }
        if sponsor >= 0, accounts[sponsor].rights & AccountRow.maySend == 0 { return .debtorSuspended }
        if accounts[creditor].rights & AccountRow.mayReceive == 0 { return .creditorSuspended }
        if accounts[instructing].rights & AccountRow.maySend == 0 { return .instructingSuspended }
        return .accepted
    }

    /// Takes the amount of a payment from its debtor's available liquidity, and adds it to the sum under a daily cap.
    @inline(__always)
    func take(_ payment: CheckedPayment, _ day: UnsafeMutablePointer<DayRow>) {
        accounts[payment.debtor].available -= Int128(payment.amount)
        if payment.sponsor >= 0 { accounts[payment.sponsor].available -= Int128(payment.amount) }
        if payment.cappedPermission >= 0 {
            day.pointee.caps.add(payment.amount, holder: payment.cappedPermission, debtor: payment.debtor)
        }
    }

    /// Books the debit and the credit of a payment. `take` was called before, for the same payment.
    @inline(__always)
    func book(_ amount: UInt64, from debtor: Int, to creditorSlot: Int) {
        let creditor = accounts + creditorSlot
        let cell = Int(creditor.pointee.cell)
        if cell >= 0 {
            if cells[cell].count == 0 {
                lineCounts[Int(creditor.pointee.home)] &+= 1
                cellBits[cell >> 6] |= 1 &<< UInt64(truncatingIfNeeded: cell)
            }
            cells[cell].amount &+= UInt128(amount)
            cells[cell].count &+= 1
        } else {
            positions[creditorSlot].credits += UInt128(amount)
            positions[creditorSlot].creditCount &+= 1
            creditor.pointee.available += Int128(amount)
            let sponsor = Int(creditor.pointee.sponsorSlot)
            if sponsor >= 0 { accounts[sponsor].available += Int128(amount) }
        }
        positions[debtor].debits += UInt128(amount)
        positions[debtor].debitCount &+= 1
    }
}
