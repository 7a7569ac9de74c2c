import Console
import NIOCore
import Testing

/// Which bytes are a request for the console.
struct HTTPReaderTests {
    private func read(_ text: String) throws -> HTTPRequest? {
        var reader = HTTPReader(maximumBodyBytes: 5)
        return try reader.read(ByteBuffer(string: text))
    }

    private func read(headers: String) throws -> HTTPRequest? { try read("GET / HTTP/1.1\r\n\(headers)\r\n\r\n") }

    @Test func aRequestInTwoPortions() throws {
        let text = "POST /faults?x=1 HTTP/1.1\r\nHOST: here\r\nEmpty:\r\ncontent-length: 5\r\n\r\nhello"
        let whole = try #require(try read(text))
        #expect(whole.method == "POST" && whole.target == "/faults?x=1" && whole.body == ByteBuffer(string: "hello"))
        #expect(whole.values(of: "Host") == ["here"] && whole.values(of: "empty") == [""])
        #expect(whole.values(of: "Origin").isEmpty)
        // The reader ignores the second request.
        let bytes = Array((text + text).utf8)
        for cut in 0..<text.utf8.count {
            var reader = HTTPReader(maximumBodyBytes: 5)
            let early = try reader.read(ByteBuffer(bytes: bytes[..<cut]))
            #expect(early == nil, "cut at \(cut)")
            let request = try reader.read(ByteBuffer(bytes: bytes[cut...]))
            #expect(request == whole, "cut at \(cut)")
        }
    }

    @Test(arguments: [
        "\u{16}", "\r\n\r\n", "garbage\r\n\r\n", "GET /\r\n\r\n", "GET  HTTP/1.1\r\n\r\n", "GET /a b HTTP/1.1\r\n\r\n",
        "GET / HTTP/2.0\r\n\r\n", "GET / HTTP/1.1\n", "GET / HTTP/1.1\rHost", "GET / HTTP/1.1\r\nHost: \u{0}",
        "GET / HTTP/1.1\r\nHost: \u{7F}",
    ])
    func whatIsNoRequest(text: String) {
        #expect(throws: HTTPError.noRequest) { try read(text) }
    }

    @Test(arguments: ["Host", "Host : here", " Host: here", ": here", "Host: here\r\n and there"])
    func wrongHeaders(lines: String) {
        #expect(throws: HTTPError.header) { try read(headers: lines) }
    }

    @Test(arguments: [
        "Content-Length:", "Content-Length: +1", "Content-Length: -1", "Content-Length: 1, 1",
        "Content-Length: 99999999999999999999", "Content-Length: 1\r\nContent-Length: 1", "Transfer-Encoding: chunked",
    ])
    func wrongLengths(lines: String) {
        #expect(throws: HTTPError.length) { try read(headers: lines) }
    }

    @Test func headersThatAreTooLong() {
        let cookie = String(repeating: "x", count: 64 << 10)
        #expect(throws: HTTPError.longHead) { try read(headers: "Cookie: \(cookie)") }
    }

    /// Unicode counts the last two characters as ends of lines, but HTTP does not.
    @Test(arguments: ["余额", "\u{2028}", "\u{85}"])
    func aCookieMayHaveAnyCharacter(text: String) throws {
        let request = try read(headers: "Cookie: a=\(text)b")
        #expect(request?.values(of: "Cookie") == ["a=\(text)b"])
    }

    /// The console refuses a request with two hosts, so it must see both.
    @Test func bothHostsAreSeen() throws {
        let request = try read(headers: "Host: here\r\nhost: there")
        #expect(request?.values(of: "Host") == ["here", "there"])
    }

    @Test func aLongBodyIsReadButNotKept() throws {
        let head = "POST / HTTP/1.1\r\nContent-Length: 6\r\n\r\n"
        let early = try read(head + "hello")
        #expect(early == nil)
        let request = try #require(try read(head + "hello!"))
        #expect(request.length == 6 && request.body.readableBytes == 0)
    }
}
