import NIOHTTP1

/// Finds the route of a request. A key is a method and a path, such as `GET /status`. A `*` in a path stands for any
/// one part that is not empty, as in `PUT /payments/*/cancellation`. Of several paths that fit, the one with the fewest
/// `*` wins.
package struct HTTPRoutes<Route> {
    private let table: RouteTable
    private let routes: [Route]

    package init(_ routes: [String: Route]) {
        table = RouteTable(keys: Array(routes.keys))
        self.routes = Array(routes.values)
    }

    package var keys: [String] { table.keys }

    /// - Returns: the route, and the decoded part of the path for each `*`.
    /// - Throws: 404 if no route has the path, and 405 if none has it with this method. 400 if the path or the query
    ///   cannot be decoded, or if the query repeats a name.
    package func match(_ request: HTTPRequest) throws(HTTPError) -> (route: Route, parameters: [String]) {
        let (number, parameters) = try table.match(request)
        return (routes[number], parameters)
    }

    /// The route of a request whose body may not be there yet. The key has no text of the caller's, so it may stand in
    /// a log or a metric.
    package func route(of head: HTTPRequestHead) -> (key: String, route: Route)? {
        guard let number = table.number(of: head) else { return nil }
        return (table.keys[number], routes[number])
    }
}

extension HTTPRoutes: Sendable where Route: Sendable {}

/// Finds the position of a request's key. It is not generic, and compares bytes, because it runs for each request.
private final class RouteTable: Sendable {
    private struct Page {
        let path: Substring
        /// The positions of the keys with this path.
        let methods: [(method: HTTPMethod, number: Int)]
    }

    let keys: [String]
    private let pages: [Page]
    /// The paths of all pages, and where each is among these bytes.
    private let patterns: [UInt8]
    private let ranges: [Range<Int>]

    init(keys: [String]) {
        self.keys = keys
        pages = Dictionary(grouping: keys.indices) { keys[$0].drop { $0 != "/" } }.map { path, numbers in
            Page(path: path, methods: numbers.map { (HTTPMethod(rawValue: String(keys[$0].prefix { $0 != " " })), $0) })
        }.sorted { ($0.path.count { $0 == "*" }, $0.path) < ($1.path.count { $0 == "*" }, $1.path) }
        var patterns: [UInt8] = []
        ranges = pages.map { page in
            patterns += page.path.utf8
            return patterns.count - page.path.utf8.count..<patterns.count
        }
        self.patterns = patterns
    }

    func number(of head: HTTPRequestHead) -> Int? {
        page(of: head.path) { _ in }?.methods.first { $0.method == head.method }?.number
    }

    func match(_ request: HTTPRequest) throws(HTTPError) -> (number: Int, parameters: [String]) {
        var parts: [Substring] = []
        guard let page = page(of: request.path, part: { parts.append(String(decoding: $0, as: UTF8.self)[...]) }) else {
            let known = pages.map(\.path).sorted().joined(separator: ", ")
            throw HTTPError(.notFound, "no such page; there are \(known)")
        }
        guard let number = page.methods.first(where: { $0.method == request.head.method })?.number else {
            let allowed = page.methods.map(\.method.rawValue).sorted().joined(separator: ", ")
            throw HTTPError(.methodNotAllowed, "this page takes only \(allowed)", headers: ["Allow": allowed])
        }
        _ = try request.parsedQuery.get()
        return (number, try parts.map { part throws(HTTPError) in try part.decoded() })
    }

    /// - Parameter part: gets the part of the path for each `*` of the page.
    private func page(of path: Substring, part: (UnsafeBufferPointer<UInt8>) -> Void) -> Page? {
        var path = path
        return path.withUTF8 { path in
            guard let number = ranges.firstIndex(where: { matches(path, $0) { _ in } }) else { return nil }
            _ = matches(path, ranges[number]) { part(UnsafeBufferPointer(rebasing: path[$0])) }
            return pages[number]
        }
    }

    private func matches(_ path: UnsafeBufferPointer<UInt8>, _ pattern: Range<Int>, part: (Range<Int>) -> Void) -> Bool
    {
        var at = 0
        for index in pattern {
            let start = at
            if patterns[index] == UInt8(ascii: "*") {
                while at < path.count, path[at] != UInt8(ascii: "/") { at += 1 }
                part(start..<at)
            } else if at < path.count, path[at] == patterns[index] {
                at += 1
            }
            if at == start { return false }
        }
        return at == path.count
    }
}

extension Substring {
    /// Removes the text up to the first separator, and that separator. It searches bytes, which is much faster than
    /// to search characters.
    mutating func removePart(before separator: Unicode.Scalar) -> Substring {
        guard let end = utf8.firstIndex(of: UInt8(ascii: separator)) else { return exchange(&self, with: "") }
        defer { self = Substring(utf8[utf8.index(after: end)...]) }
        return Substring(utf8[..<end])
    }

    /// Undoes percent-encoding. Foundation would let a wrong escape pass as text.
    ///
    /// - Parameter plus: what a `+` means.
    package func decoded(plus: Unicode.Scalar = "+") throws(HTTPError) -> String {
        var text = self
        guard text.withUTF8({ $0.contains(UInt8(ascii: "%")) || $0.contains(UInt8(ascii: "+")) }) else {
            return String(self)
        }
        let wrong = "the URL must be UTF-8, and each % in it needs two hexadecimal digits; write a % itself as %25"
        var bytes: [UInt8] = []
        var rest = utf8.makeIterator()
        func digit() -> Int? { rest.next().flatMap { Character(Unicode.Scalar($0)).hexDigitValue } }
        while let byte = rest.next() {
            switch Unicode.Scalar(byte) {
            case "+": bytes.append(UInt8(ascii: plus))
            case "%":
                guard let high = digit(), let low = digit() else { throw HTTPError(.badRequest, wrong) }
                bytes.append(UInt8(high * 16 + low))
            default: bytes.append(byte)
            }
        }
        guard let decoded = String(validating: bytes, as: UTF8.self) else { throw HTTPError(.badRequest, wrong) }
        return decoded
    }
}
