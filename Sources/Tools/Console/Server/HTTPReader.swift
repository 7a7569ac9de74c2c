import NIOCore

/// Reads one HTTP request. Its bytes may arrive in any portions.
///
/// It takes only what browsers send. So it refuses old and rare forms, such as a body in chunks.
package struct HTTPReader {
    /// Browsers also send the cookies of other servers on this machine.
    private static let maximumHeadBytes = 64 << 10
    private static let emptyLine = Array("\r\n\r\n".utf8)

    private let maximumBodyBytes: Int
    private var head: [UInt8] = []
    /// `nil` until the head is whole.
    private var request: HTTPRequest?
    /// How many bytes of the body have arrived.
    private var bodyBytes = 0

    /// - Parameter maximumBodyBytes: the reader waits for the end of a longer body, but does not keep it.
    package init(maximumBodyBytes: Int) { self.maximumBodyBytes = maximumBodyBytes }

    /// Returns the request when all of it has arrived, and `nil` before. Ignores what comes after the request.
    ///
    /// Do not call this again after a request or an error.
    package mutating func read(_ bytes: ByteBuffer) throws(HTTPError) -> HTTPRequest? {
        var bytes = bytes
        while request == nil, let byte = bytes.readInteger(as: UInt8.self) { try addToHead(byte) }
        guard let length = request?.length else { return nil }
        if let part = bytes.readSlice(length: min(length - bodyBytes, bytes.readableBytes)) {
            bodyBytes += part.readableBytes
            if length <= maximumBodyBytes { request?.body.writeImmutableBuffer(part) }
        }
        return bodyBytes == length ? request : nil
    }

    private mutating func addToHead(_ byte: UInt8) throws(HTTPError) {
        // A TLS client begins with a control character, and sends no whole line. It gets a response at once.
        let isText = byte >= 32 && byte != 127
        // Lines end with \r\n. Neither of the two may stand alone.
        guard isText || [9, 10, 13].contains(byte), (byte == 10) == (head.last == 13) else { throw .noRequest }
        guard head.count < Self.maximumHeadBytes else { throw .longHead }
        head.append(byte)
        if byte == 10, head.suffix(4) == Self.emptyLine[...] { request = try HTTPRequest(head: head) }
    }
}
