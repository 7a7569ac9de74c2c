import NIOCore

/// Why some bytes are no request for the console. The texts are for the user.
package enum HTTPError: String, Error {
    case noRequest = "this port takes HTTP requests"
    case header = "a header of the request is not written correctly"
    case longHead = "the headers of the request are too long: delete the browser's cookies for this address"
    case length = "the request must give the length of its body once, in digits"
}

/// A request as the browser has sent it.
package struct HTTPRequest: Equatable, Sendable {
    package let method: String
    /// The path, and the query if there is one.
    package let target: String
    /// How many bytes the body had.
    package let length: Int
    /// Empty if it was too long to be kept.
    package internal(set) var body = ByteBuffer()
    /// The values of each header. The names are in small letters.
    private let headers: [String: [String]]

    /// - Parameter head: all lines before the body.
    init(head: [UInt8]) throws(HTTPError) {
        let lines = String(decoding: head, as: UTF8.self).split(separator: "\r\n")
        guard let first = lines.first?.wholeMatch(of: #/([A-Z]+) ([!-~]+) HTTP/1\.[01]/#) else { throw .noRequest }
        method = String(first.1)
        target = String(first.2)

        var headers: [String: [String]] = [:]
        // With (?s), the dot also takes what Unicode counts as the end of a line. Cookies may contain that.
        let header = #/(?s)([A-Za-z_0-9-]+):(.*)/#
        for line in lines.dropFirst() {
            guard let parts = line.wholeMatch(of: header) else { throw .header }
            headers[parts.1.lowercased(), default: []].append(String(parts.2.drop(while: { $0 == " " })))
        }
        self.headers = headers

        let lengths = headers["content-length"] ?? ["0"]
        guard headers["transfer-encoding"] == nil, lengths.count == 1,
            lengths[0].wholeMatch(of: #/[0-9]+/#) != nil, let length = Int(lengths[0])
        else { throw .length }
        self.length = length
    }

    /// The values of all headers with this name.
    package func values(of header: String) -> [String] { headers[header.lowercased()] ?? [] }
}
