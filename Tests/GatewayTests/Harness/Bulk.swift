import Foundation
import Testing

/// The bodies of `POST /v1/payments` and `POST /v1/authorisations`.
enum Bulk {
    /// The id and the body that the item would have as a request of its own.
    typealias Item = (id: String, body: String)

    static func payments(_ items: [Item]) -> String { #"{"payments": [\#(list(items))]}"# }
    static func responses(_ items: [Item]) -> String { #"{"responses": [\#(list(items))]}"# }

    private static func list(_ items: [Item]) -> String {
        items.map { #"{"id": "\#($0.id)", \#($0.body.dropFirst())"# }.joined(separator: ",")
    }
}

extension GatewayCaller.Reply {
    var itemIDs: [String?] { (json["results"] as? [GatewayCaller.Object] ?? []).map { $0["id"] as? String } }

    /// The results of a bulk request, each as a reply of its own. They must fit the status of the whole.
    func items() throws -> [Self] {
        let results = try #require(json["results"] as? [GatewayCaller.Object], "\(self)")
        let items = try results.map { result in
            let status = try #require(result["httpStatus"] as? Int)
            return try Self(status, #require(result[status < 300 ? "payment" : "problem"] as? GatewayCaller.Object))
        }
        let isOpen = items.contains { [202, 429, 503].contains($0.status) }
        #expect(status == (isOpen ? 202 : 200), "\(self)")
        return items
    }

    /// Whether both have the same status and the same JSON.
    func matches(_ other: Self) throws -> Bool { try "\(Self(status, json))" == "\(Self(other.status, other.json))" }

    private init(_ status: Int, _ object: GatewayCaller.Object) throws {
        let data = try JSONSerialization.data(withJSONObject: object, options: .sortedKeys)
        self.init(status: status, body: String(decoding: data, as: UTF8.self))
    }
}
