import FoundationEssentials
import NIOHTTP1

/// Finds the route of a request. A key is a method and a path, such as `GET /status`. The last part of a path may be
/// `*`, as in `GET /payment/*`: it stands for any one part that is not empty.
package struct HTTPRoutes<Route> {
    private let routes: [(method: Substring, path: Substring, route: Route)]

    package init(_ routes: [String: Route]) {
        self.routes = routes.sorted { $0.key < $1.key }.map { key, route in
            (key.prefix { $0 != " " }, key.drop { $0 != "/" }, route)
        }
    }

    /// - Returns: the route, and the decoded last part of the path if the route has a `*`.
    /// - Throws: 404 if no route has the path, and 405 if none has it with this method.
    package func match(_ request: HTTPRequest) throws(HTTPError) -> (route: Route, parameter: String) {
        let path = request.path
        let last = path.split(separator: "/", omittingEmptySubsequences: false).last ?? ""
        var found = routes.filter { $0.path == path }
        if found.isEmpty, !last.isEmpty { found = routes.filter { $0.path == "\(path.dropLast(last.count))*" } }
        guard !found.isEmpty else {
            let known = Set(routes.map(\.path)).sorted().joined(separator: ", ")
            throw HTTPError(.notFound, "no such page; there are \(known)")
        }
        guard let match = found.first(where: { $0.method == request.head.method.rawValue }) else {
            let allowed = found.map(\.method).joined(separator: ", ")
            throw HTTPError(.methodNotAllowed, "this page takes only \(allowed)", headers: ["Allow": allowed])
        }
        guard match.path.hasSuffix("*") else { return (match.route, "") }
        return (match.route, String(URLComponents(string: "/\(last)")?.path.dropFirst() ?? last))
    }
}

extension HTTPRoutes: Sendable where Route: Sendable {}
