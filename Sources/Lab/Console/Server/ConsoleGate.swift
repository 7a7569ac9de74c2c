import NIOHTTP1
import SuanpanHTTP

/// Lets only the user in.
///
/// The address 127.0.0.1 alone protects nobody. Every web page that the user opens can send requests to it. Such a page
/// may even read the responses, if its own name leads to 127.0.0.1 (DNS rebinding). But it cannot hide its name, and it
/// does not know the token.
///
/// On another address than localhost, the console cannot know its name and port: a port mapping or a proxy changes
/// them. There the token alone stops DNS rebinding: without it, a caller gets only the page, which holds no data.
struct ConsoleGate {
    /// The IP address that the console listens on, in its canonical form.
    let host: String
    let port: Int
    let token: String
    let isReadOnly: Bool

    private var isOnLocalhost: Bool { host == "127.0.0.1" || host == "::1" }

    /// The host of the URL that a browser on this machine opens.
    var urlHost: String {
        switch host {
        case "0.0.0.0": "127.0.0.1"
        case "::": "[::1]"
        default: host.contains(":") ? "[\(host)]" : host
        }
    }

    func admit(_ request: HTTPRequest) throws(HTTPError) -> (route: ConsoleRoute, parameters: [String]) {
        let headers = request.head.headers
        try checkSender(headers)
        let match = try ConsoleRoute.all.match(request)
        if case .file = match.route { return match }
        guard isToken(headers["X-Suanpan-Token"].first ?? "") else {
            throw HTTPError(
                .forbidden, "the token is missing or wrong: open the whole address that 'suanpan console' has printed")
        }
        if request.head.method != .GET { try checkCommand(request.head) }
        return match
    }

    private func checkSender(_ headers: HTTPHeaders) throws(HTTPError) {
        // Browsers leave out the port of every http address: 80.
        let end = port == 80 ? "" : ":\(port)"
        let hosts = ["\(urlHost)\(end)", "localhost\(end)"]
        let named = headers["Host"]
        guard named.count == 1, !isOnLocalhost || hosts.contains(named[0]) else {
            throw HTTPError(.forbidden, "this is not the console's address: open http://\(hosts[0])")
        }
        var origins = ["http://\(named[0])"]
        // A proxy may add TLS.
        if !isOnLocalhost { origins.append("https://\(named[0])") }
        guard headers["Origin"].allSatisfy({ origins.contains($0) }) else {
            throw HTTPError(.forbidden, "another web page has sent this request, and the console does not take it")
        }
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
