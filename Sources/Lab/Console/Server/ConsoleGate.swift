import NIOHTTP1
import SuanpanHTTP

/// Lets only the user in.
///
/// The address 127.0.0.1 alone protects nobody. Every web page that the user opens can send requests to it. Such a page
/// may even read the responses, if its own name leads to 127.0.0.1 (DNS rebinding). But it cannot hide its name, and it
/// does not know the token.
struct ConsoleGate {
    let port: Int
    let token: String
    let isReadOnly: Bool

    func admit(_ request: HTTPRequest) throws(HTTPError) -> (route: ConsoleRoute, parameters: [String]) {
        let headers = request.head.headers
        // Browsers leave out the port of every http address: 80.
        let end = port == 80 ? "" : ":\(port)"
        let hosts = ["127.0.0.1\(end)", "localhost\(end)"]
        let named = headers["Host"]
        guard named.count == 1, hosts.contains(named[0]) else {
            throw HTTPError(.forbidden, "this is not the console's address: open http://\(hosts[0])")
        }
        let origins = hosts.map { "http://\($0)" }
        guard headers["Origin"].allSatisfy({ origins.contains($0) }) else {
            throw HTTPError(.forbidden, "another web page has sent this request, and the console does not take it")
        }
        let match = try ConsoleRoute.all.match(request)
        if case .file = match.route { return match }
        guard isToken(headers["X-Suanpan-Token"].first ?? "") else {
            throw HTTPError(
                .forbidden, "the token is missing or wrong: open the whole address that 'suanpan console' has printed")
        }
        if request.head.method != .GET { try checkCommand(request.head) }
        return match
    }

    private func checkCommand(_ head: HTTPRequestHead) throws(HTTPError) {
        guard !isReadOnly else {
            throw HTTPError(
                .forbidden, "this console only shows the cluster: start it without --read-only to give commands")
        }
        let type = head.headers["Content-Type"].first?.prefix { $0 != ";" }
        guard head.method == .DELETE || type == "application/json" else {
            throw HTTPError(.unsupportedMediaType, "a command must have the content type application/json")
        }
    }

    /// Compares in constant time. Otherwise somebody could find the token letter by letter.
    private func isToken(_ text: String) -> Bool {
        let difference = zip(text.utf8, token.utf8).reduce(UInt8(0)) { $0 | ($1.0 ^ $1.1) }
        return difference == 0 && text.utf8.count == token.utf8.count
    }
}
