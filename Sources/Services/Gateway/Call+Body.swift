import NIOCore
import SuanpanGatewayModel
import SuanpanText

/// The body of a request as UTF-8.
extension Call {
    private var contentType: String { request.head.headers.first(name: "Content-Type")?.lowercased() ?? "" }

    /// The encoding that the header `Content-Type` states.
    var charset: String? {
        guard request.head.headers.first(name: "Content-Type")?.utf8.contains(UInt8(ascii: ";")) == true else {
            return nil
        }
        let parameters = contentType.filter { !" \t\"".contains($0) }.split(separator: ";")
        return parameters.first { $0.hasPrefix("charset=") }.map { String($0.trimmingPrefix("charset=")) }
    }

    /// The JSON reader checks UTF-8 itself. HTTP libraries add their default charsets unasked, so those say nothing.
    func json() throws -> [UInt8] {
        let bytes = Array(buffer: request.body)
        guard let charset, !["utf-8", "iso-8859-1", "us-ascii"].contains(charset) else { return bytes }
        do { return try TextEncoding.utf8(bytes, stated: charset) } catch { throw Problem(.malformed, "\(error)") }
    }

    func csv() throws -> [UInt8] {
        let bytes = Array(buffer: request.body)
        let isOneLine = !bytes.contains(0x0A) && !bytes.contains(0x0D)
        if contentType.hasPrefix("multipart/") || isOneLine && contentType == "application/x-www-form-urlencoded" {
            let detail =
                "send the file as it is: curl's -d drops its line ends, and -F wraps it. Use --data-binary @FILE"
            throw Problem(.invalid, detail)
        }
        do {
            return try TextEncoding.utf8(bytes, stated: charset, hint: "'Content-Type: text/csv; charset=GB18030'")
        } catch {
            throw Problem(.invalid, "the file cannot be read", in: [error])
        }
    }
}
