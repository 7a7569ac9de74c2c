import Glibc
import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanISO20022
import SuanpanSettlement
import SuanpanText
import SuanpanWire

// The targets of scripts/check/fuzz.sh, one for each parser of bytes from outside. A target may throw, but must not
// trap. CardMessage.swift is a link, because its own module would bring the whole network stack into this build.

private let targets: [String: @Sendable ([UInt8]) throws -> Void] = [
    "json": json, "xml": xml, "csv": csv, "qr": qr, "iso8583": iso8583, "frames": frames,
    "participant": participant, "peer": peer, "log": log,
]
private let name = getenv("SUANPAN_FUZZ").map { String(cString: $0) } ?? ""
private let target = targets[name]

/// libFuzzer calls this with each input.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    guard let target else { fatalError("SUANPAN_FUZZ must be one of \(targets.keys.sorted())") }
    try? target(Array(UnsafeBufferPointer(start: start, count: count)))
    return 0
}

/// libFuzzer calls this before it reads the corpus. The seeds that come from a running cluster are made here, so that
/// they always have the present formats.
@_cdecl("LLVMFuzzerInitialize")
public func initialise() -> CInt {
    let makers = ["participant": participantSeeds, "peer": peerSeeds, "log": logSeeds]
    guard let make = makers[name], let corpus = getenv("SUANPAN_CORPUS") else { return 0 }
    let seeds: [[UInt8]]
    do { seeds = try make() } catch { fatalError("no seeds: \(error)") }
    for (number, seed) in seeds.enumerated() {
        guard let file = fopen("\(String(cString: corpus))/seed-\(number)", "w") else { fatalError("no corpus") }
        fwrite(seed, 1, seed.count, file)
        fclose(file)
    }
    return 0
}

private let key = AccountKey(text: String(repeating: "0", count: 64))!
private let id = PaymentID("7-7-20261123-1")!
private let yuan = CurrencyCode(letters: "CNY")!

/// What the gateway stores must be read back as the message of its record.
private func check(_ submission: Submission) {
    let stored = Message(bytes: submission.bytes, of: submission.record, key: key)
    precondition(stored == submission.message, "a stored message is read as another")
    precondition((try? JSONValue(JSONWriter.bytes(PaymentView(submission, nil)))) != nil, "a reply is no JSON")
}

/// Jansson must read each written text back. Stored digests were made with Foundation, so its bytes must be the same.
private func checkWriter(with text: String) {
    let written = JSONWriter.bytes(text)
    guard case .text(let read) = try? JSONValue(written) else { preconditionFailure("the writer makes no JSON") }
    precondition(read.utf8.elementsEqual(text.utf8) && written == JSON.bytes(text), "the writer changes a text")
}

/// A bulk request must have the items that Jansson finds in the whole body.
private func checkItems(of bytes: [UInt8]) {
    let items = (try? BulkRequest(bytes, list: "payments"))?.items(PaymentOrder.self)
    guard case .object(let fields) = try? JSONValue(bytes), bytes.count <= Message.maximumBytes else { return }
    guard fields.count == 1, case .list(let list) = fields["payments"], (1...1_000).contains(list.count) else {
        return precondition(items == nil, "another body passes for a bulk request")
    }
    let ids = list.map { item -> PaymentID? in
        if case .object(let fields) = item, case .text(let id) = fields["id"] { PaymentID(id) } else { nil }
    }
    precondition(items?.map { try? $0.id.get() } == ids, "the items differ from Jansson's")
}

private func json(_ bytes: [UInt8]) throws {
    checkWriter(with: String(decoding: bytes, as: UTF8.self))
    checkItems(of: bytes)
    checkItems(of: Array(#"{"payments":["#.utf8) + bytes + Array("]}".utf8))
    // As console and nodes read their requests.
    _ = try? JSON.decode([String: Int].self, from: bytes)
    _ = try? JSON.decode([UInt64].self, from: bytes)
    _ = try? JSON.decode(NodeFaults.self, from: bytes)
    _ = try JSONValue(bytes)
    try? check(PaymentOrder(json: bytes).submission(id, key: key))
    try? check(AgreementOrder(json: bytes).submission(id, key: key))
    try? check(RefundOrder(json: bytes).submission(id, of: nil, key: key))
    _ = try? AuthorisationResponse(json: bytes)
    _ = try? WalletOrder(json: bytes)
    _ = try? Message(json: bytes)
}

private func xml(_ bytes: [UInt8]) throws {
    let agents = AgentDirectory([])
    let paid = Instruction(id: id.transaction, kind: .payout, amount: 1, currency: 156, creditor: ParticipantID(8))
    /// What the creditor gets must be well-formed.
    func forward(_ record: Instruction, _ xml: String, _ reference: String, _ parties: [Customer]) {
        var details = PaymentDetails(debtor: parties[0], creditor: parties[1], text: nil)
        details.add(xml: xml, of: record, reference: reference)
        let payment = ReportedPayment(record, nil, reference: reference, details: details)!
        _ = payment.transfer(agents).document
        let booking = payment.booking(of: record.creditor, agents, ClearingCalendar()).text
        precondition((try? XMLElement(reading: Array(booking.utf8))) != nil, "an entry of a statement is no XML")
    }
    switch try InboundMessage(bytes).content() {
    case .transfers(let transfers):
        for one in transfers {
            _ = (one.wrongIBAN, agents.participants(one.receiver))
            forward(paid, try one.canonical(), one.reference, [one.debtor, one.creditor])
        }
    case .returns(let returns):
        let nobody = Customer(name: nil, account: nil)
        for one in returns {
            forward(.refund(1, of: paid, id: paid.id), try one.canonical(), one.reference, [nobody, nobody])
        }
    case .statuses, .recalls: break
    }
}

private func csv(_ bytes: [UInt8]) throws {
    let debtor = id.transaction.debtor
    let bytes = try TextEncoding.utf8(bytes)
    _ = try? OwnPayments(csv: bytes, of: debtor, currency: yuan, window: WindowID(1)) { PaymentID($0)?.transaction }
    let batch = try Batch(bytes, debtor: debtor, currency: yuan, key: key) {
        AgentDirectory([]).participants(Agent(identifier: $0)).first
    }
    for row in batch.rows { check(row.submission) }
    _ = batch.file(of: batch.rows.map { PaymentView($0.submission, nil) })
}

/// Few inputs would have the right checksum, so each is tried with it too (CRC-16/CCITT-FALSE).
private func qr(_ bytes: [UInt8]) throws {
    let text = String(decoding: bytes, as: UTF8.self)
    _ = try? Code(text)
    let checksum = (text + "6304").utf8.reduce(UInt16.max) { sum, byte in
        let low = sum >> 8 ^ UInt16(byte)
        let mixed = low ^ low >> 4
        return (sum << 8) ^ (mixed << 12) ^ (mixed << 5) ^ mixed
    }
    _ = try MerchantCode(text + "6304" + checksum.zeroPadded(4, radix: 16)).bill
}

private func iso8583(_ bytes: [UInt8]) throws {
    let message = try CardMessage(decoding: bytes)
    precondition((try? CardMessage(decoding: message.encoded())) == message, "a message changes when it is written")
    _ = try message.response(code: "00")?.encoded()
}

private let messages: [any ClientMessage.Type] = [
    Hello.self, Refusal.self, Subscribe.self, Query.self, QueryReply.self, FetchRequest.self, FetchReply.self,
    PositionRequest.self, PositionReply.self, WindowRequest.self, WindowReply.self, ReportRequest.self,
    ReportReply.self, ConditionalChangeRequest.self,
    DirectoryChangeRequest.self, DirectoryChangeReply.self, DirectoryListRequest.self, DirectoryListReply.self,
    ClusterRequest.self, ClusterReply.self, NodeRequest.self, NodeReply.self, OperateRequest.self, OperateReply.self,
    RecoveryRequest.self, RecoveryReply.self, BootstrapRequest.self, BootstrapReply.self, MapEditRequest.self,
    MapEditReply.self,
    CensusRequest.self, Census.self,
]

/// The frames of the client protocol.
private func frames(_ bytes: [UInt8]) {
    func read(_ type: FrameType?, _ body: UnsafeRawBufferPointer) {
        if let message = messages.first(where: { $0.frameType == type }) {
            _ = try? message.decode(body)
        } else if let submit = try? Submit.decode(body) {
            for index in 0..<submit.count { _ = (submit[index].error, submit[index].product) }
        } else {
            _ = (try? Decisions.decode(body), try? FeedFrame.decode(body).lines)
        }
    }
    var decoder = FrameDecoder()
    for half in [bytes[..<(bytes.count / 2)], bytes[(bytes.count / 2)...]] {
        guard half.withUnsafeBytes({ decoder.feed($0) { read($0.type, $1) } }) == nil else { break }
    }
    // Few inputs have the right length in their header.
    guard bytes.count >= FrameHeader.size else { return }
    bytes[FrameHeader.size...].withUnsafeBytes { read(FrameType(rawValue: bytes[4]), $0) }
}
