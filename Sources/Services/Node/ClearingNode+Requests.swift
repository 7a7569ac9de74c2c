import Glibc
import SuanpanEngine
import SuanpanText
import SuanpanWire

/// Serves the requests of operators that concern the process, and not its engine. The engine has authorised them.
extension ClearingNode {
    func serve(_ requests: [(NodeRequest, ReplyAddress)]) {
        for (request, address) in requests {
            do {
                engine.reply(NodeReply(try reply(to: request)), to: address)
            } catch {
                engine.decline(address, why: error.why)
            }
        }
        if !requests.isEmpty { scheduleIteration() }
    }

    private func reply(to request: NodeRequest) throws(Declined) -> String {
        switch request.subject {
        case .status: return JSON.text(status())
        case .metrics: return metrics().text
        case .events: return JSON.text(log.recent.page(after: try request.decoded()))
        case .scrub: return "\(engine.scrubber.hurry())"
        case .addresses:
            find(try request.decoded())
            return ""
        case .fault:
            try requireFaults()
            try take(request.decoded())
            return ""
        case .crash:
            try requireFaults()
            kill(getpid(), SIGKILL)
            return ""
        }
    }

    private func requireFaults() throws(Declined) {
        guard configuration.faultsFile == nil else { return }
        throw Declined(why: "fault injection is disabled: set 'allowFaults: true' in node.yaml, and restart the node")
    }
}

/// Why a node does not do what a `NodeRequest` says.
struct Declined: Error {
    let why: String
}

extension NodeRequest {
    fileprivate func decoded<Value: Decodable>() throws(Declined) -> Value {
        guard let value = try? JSON.decode(Value.self, from: argument.utf8) else {
            throw Declined(why: "the request cannot be read: use the same version of the program on both sides")
        }
        return value
    }
}
