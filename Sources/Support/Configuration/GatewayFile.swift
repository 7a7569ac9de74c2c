import SuanpanClearingModel
import SuanpanText

/// The content of `gateway.yaml`, which all gateways of a cluster share.
package struct GatewayFile: Hashable, Sendable {
    package struct Participant: Codable, Hashable, Sendable {
        package let id: ParticipantID
        /// Whether the gateway responds to its authorisation requests.
        package let standsIn: Bool

        package init(id: ParticipantID, standsIn: Bool) {
            self.id = id
            self.standsIn = standsIn
        }
    }

    /// The FX provider that one of the gateways runs. The paths are absolute, or begin in the workspace.
    package struct Exchange: Hashable, Sendable {
        /// One for each currency. They are participants of the gateway too.
        package var participants: [ParticipantID]
        package var rates = "rates.csv"
        /// The provider's exchanges. It is no cache, so no gateway makes it.
        package var file = "gateway/exchanges.sqlite"

        package init(participants: [ParticipantID]) { self.participants = participants }
    }

    /// The DNS names and IP addresses in the server certificate. Never empty.
    package var hosts = ["localhost", "127.0.0.1"]
    /// The URL of PostgreSQL, which may have a password; `nil` = SQLite.
    package var store: String?
    /// With 2, the operator declares that no gateway of release 0.1.0 shares the SQLite files any more.
    package var storeVersion = 1
    package var logFormat = LogFormat.text
    package var participants: [Participant] = []
    package var exchange: Exchange?
    /// The gateways refuse a card number as an account of these participants.
    package var cardNetworks: [ParticipantID] = []
    /// How many GiB of messages a sender may store through each gateway in 24 hours.
    package var messageGiBPerDay = 4
    /// The rate limit of a caller at each gateway. Each item of a request with many counts as a request.
    package var requestsPerSecond = 20_000

    package init() {}

    package init(path: String) throws(ConfigurationError) {
        try self.init(text: TopologyFile.readText(path), file: path)
    }

    package init(text: String, file: String) throws(ConfigurationError) {
        let top = try YAMLValue.top(
            text, file: file, "the gateway file", required: ["participants"],
            optional: [
                "hosts", "store", "storeVersion", "logFormat", "exchange", "cardNetworks", "messageGiBPerDay",
                "requestsPerSecond",
            ],
            example: "version: 1\nparticipants: [{id: 3001}]")
        if let value = top["hosts"] {
            hosts = try value.list("hosts").map(TopologyFile.address)
            if hosts.isEmpty { throw value.error("there is no host", "name one, as in [localhost]") }
        }
        if let value = top["store"] {
            store = try value.text("store")
            guard Self.isStore(store!) else { throw value.error("the store is no URL", "give \(Self.storeForm)") }
        }
        if let value = top["storeVersion"] { storeVersion = try value.number("storeVersion", in: 1...2) }
        logFormat = try top.logFormat()
        if let value = top["messageGiBPerDay"] {
            messageGiBPerDay = try value.number("messageGiBPerDay", in: 1...1_000_000)
        }
        if let value = top["requestsPerSecond"] {
            requestsPerSecond = try value.number("requestsPerSecond", in: 1...1_000_000)
        }
        for item in try top["cardNetworks"]?.list("cardNetworks") ?? [] {
            cardNetworks.append(ParticipantID(try item.number("a card network", in: 1...UInt32.max)))
        }
        var known: Set<ParticipantID> = []
        for item in try top.required("participants").list("participants") {
            let block = try item.block("a participant", keys: ["id", "standIn"])
            let id = ParticipantID(try block.required("id").number("id", in: 1...UInt32.max))
            guard known.insert(id).inserted else { throw item.error("participant \(id) is listed twice", "keep one") }
            participants.append(Participant(id: id, standsIn: try block["standIn"]?.flag("standIn") ?? false))
        }
        if let block = try top["exchange"]?.block("the exchange", keys: ["participants", "rates", "file"]) {
            var exchange = Exchange(participants: [])
            for item in try block.required("participants").list("participants") {
                let id = ParticipantID(try item.number("a participant", in: 1...UInt32.max))
                guard known.remove(id) != nil else {
                    throw item.error(
                        "participant \(id) is listed twice, or is not the gateway's", "list it once in each")
                }
                exchange.participants.append(id)
            }
            exchange.rates = try block["rates"]?.text("rates") ?? exchange.rates
            exchange.file = try block["file"]?.text("file") ?? exchange.file
            self.exchange = exchange
        }
    }

    package static let storeForm = "postgresql://USER@HOST/DATABASE"

    package static func isStore(_ text: String) -> Bool { text.hasPrefix("postgresql://") }

    package var text: String {
        let lines = participants.map { "\n  - {id: \($0.id), standIn: \($0.standsIn)}" }
        let provider = exchange.map {
            "exchange: {participants: \($0.participants), rates: \(JSON.text($0.rates)), file: \(JSON.text($0.file))}\n"
        }
        return """
            # The gateways of this cluster. 'suanpan gateway add' rewrites this file.
            version: 1
            # After a change: suanpan admin certificates renew gateway-server
            hosts: \(JSON.text(hosts))
            \(store.map { "store: \(JSON.text($0))" } ?? "# store: \(Self.storeForm)")
            \(storeVersion > 1 ? "storeVersion: \(storeVersion)\n" : "")logFormat: \(logFormat.rawValue)
            cardNetworks: \(cardNetworks)
            # The limits of each participant. After a change, restart the gateways.
            messageGiBPerDay: \(messageGiBPerDay)
            requestsPerSecond: \(requestsPerSecond)
            \(provider ?? "")participants:\(lines.isEmpty ? " []" : lines.joined())

            """
    }
}
