import NIOHTTP1

/// Finds the route of a request. A key is a method and a path, such as `GET /status`. A `*` in a path stands for any
/// one part that is not empty, as in `PUT /payments/*/cancellation`. Of several paths that fit, the one with the fewest
/// `*` wins.
package struct HTTPRoutes<Route> {
    fileprivate struct Page {
        let path: Substring
        /// `nil` stands for `*`.
        let parts: [Substring?]
        /// The routes, by HTTP method.
        let routes: [String: Route]
    }

    private let pages: [Page]

    package init(_ routes: [String: Route]) {
        pages = Dictionary(grouping: routes) { $0.key.drop { $0 != "/" } }.map { path, routes in
            let methods = routes.map { (String($0.key.prefix { $0 != " " }), $0.value) }
            let parts = path.parts(between: "/").map { $0 == "*" ? nil : $0 }
            return Page(path: path, parts: parts, routes: Dictionary(uniqueKeysWithValues: methods))
        }.sorted { ($0.parts.count { $0 == nil }, $0.path) < ($1.parts.count { $0 == nil }, $1.path) }
    }

    /// - Returns: the route, and the decoded part of the path for each `*`.
    /// - Throws: 404 if no route has the path, and 405 if none has it with this method. 400 if the path or the query
    ///   cannot be decoded, or if the query repeats a name.
    package func match(_ request: HTTPRequest) throws(HTTPError) -> (route: Route, parameters: [String]) {
        let parts = request.path.parts(between: "/")
        guard let page = page(for: parts) else {
            let known = pages.map(\.path).sorted().joined(separator: ", ")
            throw HTTPError(.notFound, "no such page; there are \(known)")
        }
        guard let route = page.routes[request.head.method.rawValue] else {
            let allowed = page.routes.keys.sorted().joined(separator: ", ")
            throw HTTPError(.methodNotAllowed, "this page takes only \(allowed)", headers: ["Allow": allowed])
        }
        _ = try request.parsedQuery.get()
        var parameters: [String] = []
        for (wanted, part) in zip(page.parts, parts) where wanted == nil { parameters.append(try part.decoded()) }
        return (route, parameters)
    }

    /// The key of the request's route. It has no text of the caller's, so it may stand in a log or a metric.
    package func key(of request: HTTPRequest) -> String? {
        let method = request.head.method.rawValue
        guard let page = page(for: request.path.parts(between: "/")), page.routes[method] != nil else { return nil }
        return "\(method) \(page.path)"
    }

    private func page(for parts: [Substring]) -> Page? {
        pages.first { page in
            page.parts.count == parts.count && zip(page.parts, parts).allSatisfy { $0 == nil ? !$1.isEmpty : $0 == $1 }
        }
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
