import Foundation
import Testing

extension RealProcesses {
    @Test func aStoreOfANewerProgramIsRefusedAndLeftAlone() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1)
        defer { cluster.end() }
        try cluster.mustRun(["participants", "fund", "17", "10.00"])
        try cluster.mustRun(["window", "cut-off"])
        try cluster.mustRun(["oversight", "export", "--once"])
        func expectRefusal(of name: String, as newer: Data, by command: String...) throws {
            let file = URL(fileURLWithPath: "\(cluster.path)/\(name)")
            let before = try? Data(contentsOf: file)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try newer.write(to: file)
            let refused = try cluster.run(command)
            #expect(refused.code == 78 && refused.error.contains("use a newer program"), "\(name): \(refused)")
            #expect(try Data(contentsOf: file) == newer)
            try before?.write(to: file) ?? FileManager.default.removeItem(at: file)
        }

        let json = Data(#"{"version": 2, "everything": "else"}"#.utf8)
        try expectRefusal(of: "central-bank.json", as: json, by: "settle")
        try expectRefusal(of: "oversight/cursor", as: json, by: "oversight", "export", "--once")
        try expectRefusal(of: "oversight/windows/window=1/manifest.json", as: json, by: "oversight", "sql", "SELECT 1")

        let path = "\(cluster.root)/newer.sqlite"
        let script = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('PRAGMA user_version = 3')"
        try #require(try cluster.launch(["python3", "-c", script, path]).wait().code == 0)
        let sqlite = try Data(contentsOf: URL(fileURLWithPath: path))
        try cluster.mustRun(["gateway", "add", "17"])
        for name in ["gateway/inbox-7.sqlite", "gateway/messages/20200101.sqlite"] {
            try expectRefusal(of: name, as: sqlite, by: "gateway", "run", "--number", "7", "--port", "0")
        }
        try cluster.mustRun(["settle"])
    }
}
