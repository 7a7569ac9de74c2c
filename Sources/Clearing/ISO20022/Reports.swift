import SuanpanClearingModel
import SuanpanText

/// One transaction of a pacs.002 that Suanpan writes.
///
/// A bank that reads RJCT gives the money back, or pays again. So RJCT means that nothing is ever paid under this id.
package struct TransactionStatus: Sendable {
    package enum Code: String, Sendable {
        case accepted = "ACSP", rejected = "RJCT", pending = "PDNG"
        /// A recall or its refusal is passed on. This says nothing about money.
        case received = "RCVD"
    }

    package private(set) var code: Code
    package var identification = Identification()
    private var id: TransactionID?
    private var amount: XMLElement?
    private var reason: Reason?
    private var acceptance: WallTime?

    /// What the ledger has decided; `nil` = it has not replied.
    package init(_ record: Instruction, _ decision: Decision?, declineReason: Reason? = nil) {
        id = record.id
        amount = CurrencyCode(number: record.currency).map { .amount("IntrBkSttlmAmt", record.amount, $0) }
        code =
            switch decision?.outcome {
            case .accepted: .accepted
            case nil, .reserved, .dayNotOpen, .notReserved: .pending
            default: .rejected
            }
        if code == .accepted { acceptance = decision?.ledgerTime }
        if let outcome = decision?.outcome, let iso = outcome.isoReason {
            reason = declineReason ?? Reason(code: iso, isProprietary: outcome.hasProprietaryReason, text: outcome.name)
        }
    }

    /// What the ledger has decided about a notice. It names no payment, so that no bank books it.
    package init(ofNotice outcome: Outcome?, isFinal: Bool) {
        code = outcome == .noted ? .received : isFinal ? .rejected : .pending
        reason = outcome?.isoReason.map { Reason(code: $0, text: outcome?.name) }
    }

    /// What the gateway says by itself. Only ISO's own codes have four characters.
    package init(_ code: Code, because error: MessageError) {
        self.code = code
        reason = Reason(code: error.code, isProprietary: error.code.count != 4, text: error.detail)
    }

    fileprivate var element: XMLElement {
        let fields: [XMLElement?] = [
            XMLElement("TxSts", code.rawValue), reason?.element("StsRsnInf"),
            acceptance.map { .time("AccptncDtTm", $0) },
            .text("ClrSysRef", id?.clearingReference),
            id.map { XMLElement("OrgnlTxRef", [amount, .date("IntrBkSttlmDt", $0.day)]) },
        ]
        return XMLElement("TxInfAndSts", identification.elements(prefix: "Orgnl") + fields)
    }
}

extension OutboundMessage {
    /// A pacs.002.
    ///
    /// - Parameter original: the id and the definition of the message that it responds to.
    package static func statusReport(
        id: String = newID(), time: WallTime, about original: (id: String, definition: String),
        _ statuses: [TransactionStatus]
    ) -> OutboundMessage {
        let group = XMLElement(
            "OrgnlGrpInfAndSts", [.text("OrgnlMsgId", original.id), .text("OrgnlMsgNmId", original.definition)])
        return OutboundMessage(.statusReport, id: id, time: time, group: [], [group] + statuses.map(\.element))
    }
}

/// One entry of a statement or a notification.
package struct Booking: Sendable {
    /// Domain, family and sub-family of ISO's bank transaction code.
    package enum Code: String, Sendable {
        case received = "PMNT RCDT DMCT"
        case issued = "PMNT ICDT DMCT"
        case receivedReturned = "PMNT RCDT RRTN"
        case issuedReturned = "PMNT ICDT RRTN"
        case debitCollected = "PMNT IDDT PMDD"
        case debitPaid = "PMNT RDDT PMDD"
        /// Transfers between financial institutions: deposits, withdrawals, and the sums of sponsored participants.
        case fundsIn = "PMNT RCDT FICT"
        case fundsOut = "PMNT ICDT FICT"
    }

    private let reference: String
    private let units: UInt128
    private let isCredit: Bool
    private let currency: CurrencyCode
    private let day: BusinessDay
    var code: Code
    var valueDay: BusinessDay
    var isReversal = false
    /// The content of `NtryDtls`.
    var details: XMLElement?
    var note: String?

    /// - Parameters:
    ///   - units: minor units.
    ///   - day: the date of the booking, in the calendar's time zone.
    ///   - count: how many payments it sums up; `nil` = it is no sum.
    package init(
        _ reference: String, units: UInt128, _ currency: CurrencyCode, isCredit: Bool, on day: BusinessDay,
        note: String? = nil, count: UInt64? = nil
    ) {
        self.reference = reference
        self.units = units
        self.currency = currency
        self.isCredit = isCredit
        self.day = day
        self.note = note
        valueDay = day
        code = isCredit ? .fundsIn : .fundsOut
        details = count.map { XMLElement("Btch/NbOfTxs", "\($0)") }
    }

    var amount: [XMLElement?] {
        [.amount("Amt", units, currency), XMLElement("CdtDbtInd", isCredit ? "CRDT" : "DBIT")]
    }

    var element: XMLElement {
        let codes = code.rawValue.utf8.split(separator: UInt8(ascii: " ")).map { String(Substring($0)) }
        let family = XMLElement("Fmly", [XMLElement("Cd", codes[1]), XMLElement("SubFmlyCd", codes[2])])
        let fields: [XMLElement?] = [
            isReversal ? XMLElement("RvslInd", "true") : nil, XMLElement("Sts/Cd", "BOOK"), .date("BookgDt/Dt", day),
            .date("ValDt/Dt", valueDay), .text("AcctSvcrRef", reference),
            XMLElement("BkTxCd/Domn", [XMLElement("Cd", codes[0]), family]),
            details.map { XMLElement("NtryDtls", [$0]) }, .text("AddtlNtryInf", note, limit: 500),
        ]
        return XMLElement("Ntry", amount + fields)
    }

    /// The entry's line in a camt.053.
    package var text: String { (element.canonical ?? "") + "\n" }
}

/// A camt.053 of a closed window, without its entries. It opens with 0, and closes with the sum of the entries.
package struct StatementFrame: Sendable {
    /// The number of statement entries, and their sum in minor units.
    package typealias Total = (count: UInt64, sum: UInt128)

    /// The text before the entries, and after them.
    package let head, tail: String

    /// - Parameter days: the dates of the first and the last booking.
    package init(
        of participant: ParticipantID, _ currency: CurrencyCode, window: WindowID, cluster: ClusterID, time: WallTime,
        days: ClosedRange<BusinessDay>, credits: Total, debits: Total
    ) {
        func balance(_ type: String, _ net: Int128, on day: BusinessDay) -> XMLElement {
            let side = XMLElement("CdtDbtInd", net < 0 ? "DBIT" : "CRDT")
            return XMLElement(
                "Bal", [XMLElement("Tp/CdOrPrtry/Cd", type), .amount("Amt", net, currency), side, .date("Dt/Dt", day)])
        }
        func total(_ name: String, _ total: Total) -> XMLElement {
            let sum = DecimalAmount.text(total.sum, places: currency.places)
            return XMLElement(name, [XMLElement("NbOfNtries", "\(total.count)"), XMLElement("Sum", sum)])
        }
        let id = Identification.derived(from: "statement \(cluster) \(participant) \(window)")
        let fields = [
            XMLElement("Id", id), XMLElement("ElctrncSeqNb", "\(window)"),
            ReportedPayment.account(of: participant, currency), balance("OPBD", 0, on: days.lowerBound),
            balance("CLBD", Int128(credits.sum) - Int128(debits.sum), on: days.upperBound),
            XMLElement("TxsSummry", [total("TtlCdtNtries", credits), total("TtlDbtNtries", debits)]),
        ]
        let frame = OutboundMessage(.statement, id: id, time: time, group: [], [XMLElement("Stmt", fields)]).document
        let end = frame.firstRange(of: "</Stmt>")?.lowerBound ?? frame.endIndex
        head = String(frame[..<end])
        tail = String(frame[end...])
    }
}
