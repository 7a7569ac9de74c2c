/// Lets only the user in.
///
/// The address 127.0.0.1 alone protects nobody. Every web page that the user opens can send requests to it. Such a page
/// may even read the responses, if its own name leads to 127.0.0.1 (DNS rebinding). But it cannot hide its name, and it
/// does not know the token.
struct ConsoleGate {
    static let maximumBodyBytes = 16 << 10

    let token: String
    let isReadOnly: Bool

    /// - Parameter port: the one on which the request has arrived.
    func admit(_ request: HTTPRequest, port: Int) throws(ConsoleRefusal) -> ConsoleRequest {
        // Browsers leave out the port of every http address: 80.
        let end = port == 80 ? "" : ":\(port)"
        let hosts = ["127.0.0.1\(end)", "localhost\(end)"]
        let named = request.values(of: "Host")
        guard named.count == 1, hosts.contains(named[0]) else {
            throw ConsoleRefusal(.forbidden, "this is not the console's address: open http://\(hosts[0])")
        }
        let origins = hosts.map { "http://\($0)" }
        guard request.values(of: "Origin").allSatisfy({ origins.contains($0) }) else {
            throw ConsoleRefusal(.forbidden, "another web page has sent this request, and the console does not take it")
        }
        let route = try ConsoleRequest(request.method, request.target)
        switch route {
        case .page, .style, .script: return route
        case .events, .payment, .report, .preview, .begin, .heal: break
        }
        guard isToken(request.values(of: "X-Suanpan-Token").first ?? "") else {
            throw ConsoleRefusal(
                .forbidden, "the token is missing or wrong: open the whole address that 'suanpan console' has printed")
        }
        if request.method != "GET" { try checkCommand(request) }
        return route
    }

    private func checkCommand(_ request: HTTPRequest) throws(ConsoleRefusal) {
        guard !isReadOnly else {
            throw ConsoleRefusal(
                .forbidden, "this console only shows the cluster: start it without --read-only to inject faults")
        }
        guard request.length <= Self.maximumBodyBytes else {
            throw ConsoleRefusal(.payloadTooLarge, "a command has at most \(Self.maximumBodyBytes) bytes")
        }
        let type = request.values(of: "Content-Type").first?.prefix { $0 != ";" }
        guard request.method == "DELETE" || type == "application/json" else {
            throw ConsoleRefusal(.unsupportedMediaType, "a command must have the content type application/json")
        }
    }

    /// Compares in constant time. Otherwise somebody could find the token letter by letter.
    private func isToken(_ text: String) -> Bool {
        let difference = zip(text.utf8, token.utf8).reduce(UInt8(0)) { $0 | ($1.0 ^ $1.1) }
        return difference == 0 && text.utf8.count == token.utf8.count
    }
}
