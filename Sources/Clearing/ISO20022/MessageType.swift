import SuanpanClearingModel
import SuanpanText

/// The ISO 20022 messages that Suanpan reads or writes, in the versions that it writes.
package enum MessageType: String, Sendable {
    case creditTransfer = "pacs.008.001.08"
    case statusReport = "pacs.002.001.10"
    case paymentReturn = "pacs.004.001.10"
    case statusRequest = "pacs.028.001.03"
    case institutionTransfer = "pacs.009.001.08"
    case statement = "camt.053.001.08"
    case notification = "camt.054.001.08"
    case recall = "camt.056.001.08"
    case resolution = "camt.029.001.09"
    case reject = "admi.002.001.01"

    /// What banks may send.
    package static let inbound: [MessageType] = [
        .creditTransfer, .statusReport, .paymentReturn, .statusRequest, .recall, .resolution,
    ]
    /// The definitions that banks may send. CBPR+ has version 9 of pacs.004, which differs only in fields that Suanpan
    /// does not pass on.
    static let readable = Dictionary(
        uniqueKeysWithValues: inbound.map { ($0.rawValue, $0) } + [("pacs.004.001.09", .paymentReturn)])
    static let namespacePrefix = "urn:iso:std:iso:20022:tech:xsd:"
    /// The versions of the business application header. Suanpan writes the first.
    static let headers = ["head.001.001.02", "head.001.001.01"]

    /// The message that carries a payment to its creditor.
    package init(of payment: Instruction) { self = payment.kind == .refund ? .paymentReturn : .creditTransfer }

    package var namespace: String { Self.namespacePrefix + rawValue }
    /// Without the version: `pacs.008`.
    package var name: String { String(rawValue.prefix(8)) }

    /// The element inside `Document`.
    var body: String {
        switch self {
        case .creditTransfer: "FIToFICstmrCdtTrf"
        case .statusReport: "FIToFIPmtStsRpt"
        case .paymentReturn: "PmtRtr"
        case .statusRequest: "FIToFIPmtStsReq"
        case .institutionTransfer: "FICdtTrf"
        case .statement: "BkToCstmrStmt"
        case .notification: "BkToCstmrDbtCdtNtfctn"
        case .recall: "FIToFIPmtCxlReq"
        case .resolution: "RsltnOfInvstgtn"
        case .reject: rawValue
        }
    }

    /// The element of one transaction.
    var transaction: String {
        switch self {
        case .creditTransfer, .institutionTransfer: "CdtTrfTxInf"
        case .statusReport, .resolution: "TxInfAndSts"
        default: "TxInf"
        }
    }

    /// The fields of a transaction that Suanpan passes on, with their positions in the schema.
    var fields: [String: Int] { self == .creditTransfer ? Self.transferFields : Self.returnFields }

    private static let transferFields = """
        PmtId PmtTpInf IntrBkSttlmAmt IntrBkSttlmDt SttlmPrty SttlmTmIndctn SttlmTmReq AccptncDtTm PoolgAdjstmntDt
        InstdAmt XchgRate ChrgBr ChrgsInf PrvsInstgAgt1 PrvsInstgAgt1Acct PrvsInstgAgt2 PrvsInstgAgt2Acct PrvsInstgAgt3
        PrvsInstgAgt3Acct InstgAgt InstdAgt IntrmyAgt1 IntrmyAgt1Acct IntrmyAgt2 IntrmyAgt2Acct IntrmyAgt3
        IntrmyAgt3Acct UltmtDbtr InitgPty Dbtr DbtrAcct DbtrAgt DbtrAgtAcct CdtrAgt CdtrAgtAcct Cdtr CdtrAcct UltmtCdtr
        InstrForCdtrAgt InstrForNxtAgt Purp RgltryRptg Tax RltdRmtInf RmtInf SplmtryData
        """.positions
    private static let returnFields = """
        RtrId OrgnlGrpInf OrgnlInstrId OrgnlEndToEndId OrgnlTxId OrgnlUETR OrgnlClrSysRef OrgnlIntrBkSttlmAmt
        OrgnlIntrBkSttlmDt RtrdIntrBkSttlmAmt IntrBkSttlmDt SttlmPrty SttlmTmIndctn RtrdInstdAmt XchgRate CompstnAmt
        ChrgBr ChrgsInf ClrSysRef InstgAgt InstdAgt RtrChain RtrRsnInf OrgnlTxRef SplmtryData
        """.positions

    /// A transaction with some fields replaced or added.
    func transaction(_ base: [XMLElement], setting changes: [XMLElement?]) -> XMLElement {
        let changes = changes.compactMap { $0 }
        let all = base.filter { old in !changes.contains { $0.name == old.name } } + changes
        let placed = all.compactMap { [fields] element in fields[element.name].map { (position: $0, element: element) }
        }
        return XMLElement(
            name: transaction, namespace: nil, children: placed.sorted { $0.position < $1.position }.map(\.element))
    }
}

/// A message that Suanpan writes.
package struct OutboundMessage: Sendable {
    package let type: MessageType
    private let id: String
    private let time: WallTime
    private let content: XMLElement

    init(_ type: MessageType, id: String, time: WallTime, _ children: [XMLElement?]) {
        self.type = type
        self.id = id
        self.time = time
        content = XMLElement("Document/\(type.body)", children).in(type.namespace)
    }

    /// - Parameter group: the fields of the group header after its id and time.
    init(_ type: MessageType, id: String, time: WallTime, group: [XMLElement?], _ children: [XMLElement?]) {
        let header = XMLElement("GrpHdr", [.text("MsgId", id), .time("CreDtTm", time)] + group)
        self.init(type, id: id, time: time, [header] + children)
    }

    /// For a reply. Only the messages of events and files must be the same each time.
    package static func newID() -> String { UInt128.random(in: 0 ... .max).zeroPadded(32, radix: 16) }

    package var document: String { content.document }

    /// The document behind a business application header, in the envelope of Swift's usage guidelines.
    package func envelope(from sender: Agent, to receiver: Agent) -> String {
        let fields: [XMLElement?] = [
            sender.element("Fr/FIId"), receiver.element("To/FIId"), .text("BizMsgIdr", id),
            .text("MsgDefIdr", type.rawValue), .time("CreDt", time),
        ]
        let header = XMLElement("AppHdr", fields).in(MessageType.namespacePrefix + MessageType.headers[0])
        return XMLElement("Envelope", [header, content]).in("urn:swift:xsd:envelope").document
    }
}

/// The data types of ISO 20022.
extension XMLElement {
    /// A text, cut to the schema's number of Unicode scalars. `nil` = there is none.
    static func text(_ path: String, _ text: String?, limit: Int = 35) -> XMLElement? {
        guard let text, !text.isEmpty else { return nil }
        return XMLElement(path, text.utf8.count <= limit ? text : String(text.unicodeScalars.prefix(limit)))
    }

    /// A long text as repeated elements.
    static func lines(_ name: String, _ text: String?, limit: Int) -> [XMLElement] {
        guard let text, text.utf8.count > limit else { return Self.text(name, text, limit: limit).map { [$0] } ?? [] }
        let scalars = Array(text.unicodeScalars)
        return stride(from: 0, to: scalars.count, by: limit).map {
            XMLElement(name, String(String.UnicodeScalarView(scalars[$0...].prefix(limit))))
        }
    }

    static func time(_ path: String, _ time: WallTime) -> XMLElement {
        XMLElement(path, "\(time.date)T\(time.timeOfDay)Z")
    }

    static func date(_ path: String, _ day: BusinessDay) -> XMLElement {
        XMLElement(path, day.start(offsetMinutes: 0).date)
    }

    /// - Parameter units: minor units.
    static func amount(_ path: String, _ units: some BinaryInteger, _ currency: CurrencyCode) -> XMLElement {
        let text = DecimalAmount.text(UInt128(units.magnitude), places: currency.places)
        return XMLElement(path, text, attributes: ["Ccy": currency.letters])
    }
}

extension String {
    /// The position of each of its words.
    fileprivate var positions: [String: Int] {
        Dictionary(uniqueKeysWithValues: zip(split(whereSeparator: \.isWhitespace).map(String.init), 0...))
    }
}
