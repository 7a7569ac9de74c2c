import NIOHTTP1

/// Finds the route of a request. A key is a method and a path, such as `GET /status`. A `*` in a path stands for any
/// one part that is not empty, as in `PUT /payments/*/cancellation`. Of several paths that fit, the one with the fewest
/// `*` wins.
package struct HTTPRoutes<Route> {
    fileprivate struct Page {
        let path: Substring
        /// The routes, by HTTP method.
        let routes: [String: (key: String, route: Route)]
    }

    private let pages: [Page]
    /// The pattern of each page.
    private let patterns: [PathPattern]

    package init(_ routes: [String: Route]) {
        pages = Dictionary(grouping: routes) { $0.key.drop { $0 != "/" } }.map { path, routes in
            let methods = routes.map { (String($0.key.prefix { $0 != " " }), (key: $0.key, route: $0.value)) }
            return Page(path: path, routes: Dictionary(uniqueKeysWithValues: methods))
        }.sorted { ($0.path.count { $0 == "*" }, $0.path) < ($1.path.count { $0 == "*" }, $1.path) }
        patterns = pages.map { PathPattern($0.path) }
    }

    /// - Returns: the route, and the decoded part of the path for each `*`.
    /// - Throws: 404 if no route has the path, and 405 if none has it with this method. 400 if the path or the query
    ///   cannot be decoded, or if the query repeats a name.
    package func match(_ request: HTTPRequest) throws(HTTPError) -> (route: Route, parameters: [String]) {
        guard let (number, parts) = PathPattern.first(of: patterns, matching: request.path) else {
            let known = pages.map(\.path).sorted().joined(separator: ", ")
            throw HTTPError(.notFound, "no such page; there are \(known)")
        }
        let page = pages[number]
        guard let route = page.routes[request.head.method.rawValue]?.route else {
            let allowed = page.routes.keys.sorted().joined(separator: ", ")
            throw HTTPError(.methodNotAllowed, "this page takes only \(allowed)", headers: ["Allow": allowed])
        }
        _ = try request.parsedQuery.get()
        var parameters: [String] = []
        for part in parts { parameters.append(try part.decoded()) }
        return (route, parameters)
    }

    /// The route of a request whose body may not be there yet. The key has no text of the caller's, so it may stand in
    /// a log or a metric.
    package func route(of head: HTTPRequestHead) -> (key: String, route: Route)? {
        guard let (number, _) = PathPattern.first(of: patterns, matching: head.path) else { return nil }
        return pages[number].routes[head.method.rawValue]
    }
}

/// A path with `*`. It compares bytes, because a server tries many patterns for each request.
private struct PathPattern: Sendable {
    private let bytes: [UInt8]

    init(_ path: Substring) { bytes = Array(path.utf8) }

    /// The position of the first pattern that fits, and the part of the path for each of its `*`.
    static func first(of patterns: [PathPattern], matching path: Substring) -> (number: Int, parts: [Substring])? {
        let bytes = Array(path.utf8)
        guard let number = patterns.firstIndex(where: { $0.matches(bytes) { _ in } }) else { return nil }
        var parts: [Substring] = []
        _ = patterns[number].matches(bytes) { parts.append(Substring(decoding: bytes[$0], as: UTF8.self)) }
        return (number, parts)
    }

    private func matches(_ path: [UInt8], part: (Range<Int>) -> Void) -> Bool {
        var at = 0
        for byte in bytes {
            let start = at
            if byte == UInt8(ascii: "*") {
                while at < path.count, path[at] != UInt8(ascii: "/") { at += 1 }
                part(start..<at)
            } else if at < path.count, path[at] == byte {
                at += 1
            }
            if at == start { return false }
        }
        return at == path.count
    }
}

extension HTTPRoutes: Sendable where Route: Sendable {}
extension HTTPRoutes.Page: Sendable where Route: Sendable {}

extension Substring {
    /// Splits bytes, not characters, which is much faster. Empty parts stay.
    func parts(between separator: Unicode.Scalar, maxSplits: Int = .max) -> [Substring] {
        utf8.split(separator: UInt8(ascii: separator), maxSplits: maxSplits, omittingEmptySubsequences: false)
            .map(Substring.init)
    }

    /// Undoes percent-encoding. Foundation would let a wrong escape pass as text.
    ///
    /// - Parameter plus: what a `+` means.
    func decoded(plus: Unicode.Scalar = "+") throws(HTTPError) -> String {
        guard utf8.contains(where: { $0 == UInt8(ascii: "%") || $0 == UInt8(ascii: "+") }) else { return String(self) }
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
        guard let text = String(validating: bytes, as: UTF8.self) else { throw HTTPError(.badRequest, wrong) }
        return text
    }
}
