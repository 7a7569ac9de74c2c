import SuanpanClearingModel
import SuanpanEngine
import SuanpanWire

/// One client connection to an `EngineCluster`, and everything that came back over it.
package final class TestClient {
    package let authority: Authority
    package var connection: (node: NodeID, id: ConnectionID)?
    package private(set) var decisions: [UInt64: [Decision]] = [:]
    package private(set) var refusals: [UInt64: Refusal] = [:]
    package var frames: [(FrameHeader, [UInt8])] = []
    /// Unless it is `nil`, this collects the bytes that come back, for a test that passes them on.
    package var unread: [UInt8]?
    /// While set, its node is told that none of the output has been delivered.
    package var isLate = false
    /// While set, its node is told that the last write is on its way, with the 22 bytes that TLS adds.
    package var isAcknowledgedLater = false
    private var lastWrite = 0
    var undeliveredBytes: Int { isLate ? 1 << 30 : isAcknowledgedLater ? lastWrite + 22 : 0 }
    private var decoder = FrameDecoder()

    package init(_ roles: [CertificateHolder]) { authority = Authority(roles: roles) }

    /// The reply to a request, if it has come.
    package func reply<Reply: ClientMessage>(to request: UInt64) -> Reply? {
        guard let (_, body) = frames.first(where: { $0.0.type == Reply.frameType && $0.0.request == request }) else {
            return nil
        }
        return body.withUnsafeBytes { try? Reply.decode($0) }
    }

    package func received(_ bytes: [UInt8]) {
        unread? += bytes
        lastWrite = bytes.count
        bytes.withUnsafeBytes { raw in
            _ = decoder.feed(raw) { header, body in
                frames.append((header, Array(body)))
                switch header.type {
                case .submitReply, .queryReply:
                    guard let reply = try? Decisions.decode(body) else { return }
                    decisions[header.request] = (0..<reply.count).map { reply[$0] }
                case .refusal: refusals[header.request] = try? Refusal.decode(body)
                default: break
                }
            }
        }
    }
}
