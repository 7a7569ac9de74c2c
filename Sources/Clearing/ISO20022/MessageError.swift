import SuanpanClearingModel

/// Why a message is refused as a whole. It quotes no text of the message, because that may be personal data.
///
/// The message has decided nothing. An earlier one with the same transactions may have.
package struct MessageError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The codes are those of ISO's `ExternalStatusReason1Code`, where it has one.
    package enum Code: String, Sendable {
        case invalidFormat = "FF01"
        case missingElement = "CH21"
        case invalidContent = "CH16"
        case invalidCount = "AM18"
        case invalidControlSum = "AM10"
        case invalidAmount = "AM12"
        case invalidCurrency = "AM11"
        case tooManyDecimals = "CH20"
        case invalidAccount = "AC01"
        case invalidDate = "DT01"
        case duplicate = "AM05"
        case senderUnknown = "DNOR"
        case ambiguousAgent = "RC01"
        case originalUnknown = "AG09"
        case ambiguousOriginal, notSupported, tooLarge
    }

    package let code: String
    package let detail: String
    /// A line, or the path of an element.
    package let location: String?

    package init(_ code: Code, _ detail: String, at location: String? = nil) {
        self.init(code: code.rawValue, detail, at: location)
    }

    package init(code: String, _ detail: String, at location: String? = nil) {
        self.code = code
        self.detail = detail
        self.location = location
    }

    package var description: String { "\(code): \(location.map { "\($0): " } ?? "")\(detail)" }

    /// The admi.002 that tells the sender.
    ///
    /// - Parameter reference: the id of the refused message, if it could be read.
    package func rejection(of reference: String?, time: WallTime) -> OutboundMessage {
        let reason: [XMLElement?] = [
            .text("RjctgPtyRsn", code), .time("RjctnDtTm", time), .text("ErrLctn", location, limit: 350),
            .text("RsnDesc", detail, limit: 350),
        ]
        return OutboundMessage(
            .reject, id: OutboundMessage.newID(), time: time,
            [.text("RltdRef/Ref", reference ?? "NOTPROVIDED"), XMLElement("Rsn", reason)])
    }
}
