import SuanpanClearingModel
import SuanpanTestKit

/// The table: a record for each outcome.
extension OutcomeTableTests {
    static var rows: [Row] { plain + requests + rejections + refunds + notes + blocked }

    private static var blocked: [Row] {
        let record = payment(78, 2, 5, sequence: 1)
        return [
            Row(outcome: .blockedByAuthority, isoReason: "RR04", disposition: .final, record: record.between(77, 0)),
            Row(outcome: .accountMissing, isoReason: "RR01", disposition: .final, record: record),
        ]
    }

    /// Payments without authorisation.
    private static var plain: [Row] {
        var late = payment(1, 2, 5, sequence: 1)
        late.acceptBy = 11 * 3_600_000
        var flagged = payment(1, 2, 5, sequence: 1)
        flagged.authorisedBy = .debtor
        return [
            Row(outcome: .accepted, isoReason: nil, disposition: .final, record: payment(1, 2, 5, sequence: 1)),
            Row(
                outcome: .voided, isoReason: "DS02", disposition: .final,
                record: .queryOrVoid(payment(1, 2, 5, sequence: 1).id)),
            Row(
                outcome: .insufficientFunds, isoReason: "AM23", disposition: .resumable,
                record: payment(4, 2, 11, sequence: 1)),
            Row(outcome: .amountZero, isoReason: "AM01", disposition: .final, record: payment(1, 2, 0, sequence: 1)),
            Row(
                outcome: .amountOverLimit, isoReason: "AM13", disposition: .final,
                record: payment(1, 2, Limits.maximumAmount + 1, sequence: 1)),
            Row(
                outcome: .currencyNotAccepted, isoReason: "AM03", disposition: .final,
                record: payment(1, 5, 5, sequence: 1)),
            Row(
                outcome: .permissionLimitExceeded, isoReason: "AM14", disposition: .resumable,
                record: payment(1, 2, 501, sequence: 1, instructing: 6)),
            Row(
                outcome: .noPermission, isoReason: "AG01", disposition: .final,
                record: payment(1, 2, 5, sequence: 1, instructing: 2)),
            Row(
                outcome: .debtorSuspended, isoReason: "AG10", disposition: .retryable,
                record: payment(3, 2, 5, sequence: 1)),
            Row(
                outcome: .debtorSuspended, isoReason: "AG10", disposition: .retryable,
                record: payment(7, 2, 5, sequence: 1)),
            Row(
                outcome: .creditorSuspended, isoReason: "AG11", disposition: .retryable,
                record: payment(1, 3, 5, sequence: 1)),
            Row(outcome: .debtorUnknown, isoReason: "DNOR", disposition: .final, record: payment(9, 2, 5, sequence: 1)),
            Row(
                outcome: .creditorUnknown, isoReason: "CNOR", disposition: .final, record: payment(1, 9, 5, sequence: 1)
            ),
            Row(
                outcome: .instructingUnknown, isoReason: "RC08", disposition: .final,
                record: payment(1, 2, 5, sequence: 1, instructing: 9)),
            Row(
                outcome: .sameParticipant, isoReason: "AG12", disposition: .final,
                record: payment(1, 1, 5, sequence: 1)),
            Row(
                outcome: .dayNotOpen, isoReason: "DT04", disposition: .retryable,
                record: payment(1, 2, 5, sequence: 1, day: testDay.next)),
            Row(
                outcome: .dayClosed, isoReason: "DT05", disposition: .final,
                record: payment(1, 2, 5, sequence: 1, day: testDay.before(1))),
            Row(outcome: .acceptByPassed, isoReason: "AB06", disposition: .retryable, record: late),
            Row(outcome: .unsupported, isoReason: "AG03", disposition: .final, record: flagged),
            Row(
                outcome: .instructingSuspended, isoReason: "AG10", disposition: .retryable,
                record: payment(1, 2, 5, sequence: 1, instructing: 3)),
            Row(
                outcome: .authorisationRequired, isoReason: "XAUT", disposition: .resumable,
                record: payment(1, 2, 401, sequence: 1, instructing: 6)),
        ]
    }

    /// Payments with authorisation, and how they end without a response.
    private static var requests: [Row] {
        let debtor = payment(1, 2, 5, sequence: 1).withAuthorisation()
        let creditor = debtor.withAuthorisation(.creditor)
        let other = payment(1, 2, 5, sequence: 2)
        // The ordinal of the shard's first record is 0, which also stands for "no response yet". So a payment without
        // authorisation comes first.
        let first = payment(1, 2, 5, sequence: 3)
        return [
            Row(outcome: .reserved, isoReason: nil, disposition: .open, record: debtor),
            Row(outcome: .notReserved, isoReason: "AG09", disposition: .final, record: debtor.accepting),
            Row(
                outcome: .debtorTimeout, isoReason: "AB11", disposition: .retryable, record: debtor.expiring,
                before: [debtor, first]),
            Row(
                outcome: .creditorTimeout, isoReason: "AB05", disposition: .retryable, record: creditor.expiring,
                before: [creditor, first]),
            Row(
                outcome: .debtorOffline, isoReason: "AB07", disposition: .retryable, record: other.withAuthorisation(),
                before: [first, debtor, debtor.expiring]),
            Row(
                outcome: .creditorOffline, isoReason: "AB08", disposition: .retryable,
                record: other.withAuthorisation(.creditor),
                before: [first, creditor, creditor.expiring]),
        ]
    }

    private static var refunds: [Row] {
        let id = payment(1, 2, 0, sequence: 1).id
        let (paid, old) = (payment(2, 1, 5, sequence: 2), payment(2, 1, 5, sequence: 2, day: testDay.before(30)))
        return [
            Row(
                outcome: .refundExceeded, isoReason: "AM09", disposition: .final,
                record: .refund(6, of: paid, id: id)),
            Row(outcome: .notRefundable, isoReason: "FF12", disposition: .final, record: .refund(5, of: old, id: id)),
        ]
    }

    private static var notes: [Row] {
        let (failed, paid) = (payment(1, 2, 0, sequence: 1), payment(1, 2, 5, sequence: 1))
        let note = Instruction.note(failed.id, resumedBy: payment(4, 2, 5, sequence: 1).id)
        return [
            Row(outcome: .noted, isoReason: nil, disposition: .final, record: note, before: [failed]),
            Row(outcome: .notFailed, isoReason: "XNFL", disposition: .final, record: note, before: [paid]),
        ]
    }

    /// The decline reasons.
    private static var rejections: [Row] {
        let reasons: [(outcome: Outcome, isoReason: String, disposition: Outcome.Disposition)] = [
            (.accountInsufficientFunds, "AM04", .resumable), (.debtorAccountClosed, "AC05", .resumable),
            (.accountBlocked, "AC06", .resumable), (.creditorAccountClosed, "AC07", .final),
            (.accountLimitExceeded, "AM02", .resumable), (.agreementMissing, "MD01", .resumable),
            (.agreementExpired, "MD01", .resumable), (.payerNotVerified, "BE01", .resumable),
            (.debitDeclined, "MS03", .final), (.creditorAccountUnknown, "AC03", .final),
        ]
        let request = payment(1, 2, 5, sequence: 1).withAuthorisation()
        return reasons.map { reason in
            Row(
                outcome: reason.outcome, isoReason: reason.isoReason, disposition: reason.disposition,
                record: request.rejecting(reason.outcome), before: [request])
        }
    }
}
