import SuanpanClearingModel

extension [NodeID] {
    /// The nodes for a sentence: `node 3`, or `nodes 1, 2`.
    package var named: String {
        let ids = map(\.description)
        return ids.count == 1 ? "node \(ids[0])" : "nodes \(ids.joined(separator: ", "))"
    }

    /// The nodes as a target of `cluster restart`: `1,2`.
    package var target: String { map(\.description).joined(separator: ",") }
}

extension [ShardID] {
    /// The shards for a sentence: `the directory and shards 1-4`.
    package var named: String { ShardList(self).named }
}

extension [Int] {
    /// The numbers for people, with three or more in a row as a range: `1-4`, `7`, `8`.
    package var ranges: [String] {
        var parts: [String] = []
        var rest = self[...]
        while let first = rest.first {
            let run = zip(rest, first...).prefix { $0 == $1 }.count
            parts += run < 3 ? rest.prefix(run).map(String.init) : ["\(first)-\(first + run - 1)"]
            rest = rest.dropFirst(run)
        }
        return parts
    }
}

/// Shards as people read them: `directory 1-4 7`.
package struct ShardList {
    /// A longer list of numbers is only counted.
    private static let length = 18

    private let shards: [UInt16]

    package init(_ shards: [ShardID]) { self.shards = shards.map(\.rawValue).sorted() }

    /// `-` if there are none.
    private var text: String {
        let parts = (shards.first == 0 ? ["directory"] : []) + shards.filter { $0 != 0 }.map { Int($0) }.ranges
        return parts.isEmpty ? "-" : parts.joined(separator: " ")
    }

    /// The list, shortened to fit a cell of a table.
    package var short: String {
        if text.count <= Self.length { return text }
        return shards.first == 0 ? "directory, \(shards.count - 1) more" : "\(shards.count) shards"
    }

    /// The list for a sentence, with the word "shard" where numbers follow.
    package var named: String {
        let numbered = ShardList(shards.filter { $0 != 0 }.map { ShardID($0) })
        let directory = shards.first == 0 ? ["the directory"] : []
        let numbers: [String] =
            switch numbered.shards.count {
            case 0: []
            case 1: ["shard \(numbered.text)"]
            case let count where numbered.text.count > Self.length: ["\(count) shards"]
            default: ["shards \(numbered.text)"]
            }
        return (directory + numbers).joined(separator: " and ")
    }
}
