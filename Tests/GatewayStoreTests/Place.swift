import Foundation
import SuanpanClearingModel
import SuanpanDigests
import SuanpanGatewayStore
import SuanpanTestKit
import Testing

/// An empty message store. `Tests/Harness/with-postgres.sh` adds PostgreSQL to the tests.
struct Place: Sendable {
    /// `olderSQLite` is a folder that release 0.1.0 has made.
    enum Kind: Sendable { case sqlite, olderSQLite, postgres }

    static let server = ProcessInfo.processInfo.environment["SUANPAN_TEST_POSTGRES"].flatMap { $0.isEmpty ? nil : $0 }
    static let kinds: [Kind] = [.sqlite, .olderSQLite] + (server == nil ? [] : [.postgres])

    let kind: Kind
    let folder = TemporaryDirectory()
    let name = "test_\(UInt64.random(in: 0 ... .max))"

    var location: String {
        guard kind == .postgres, let server = Self.server else { return folder.path + "/messages" }
        return "\(server)\(server.contains("?") ? "&" : "?")dbname=\(name)"
    }

    init(_ kind: Kind) async throws {
        self.kind = kind
        if kind == .postgres { try await psql("CREATE DATABASE \(name)") }
        if kind == .olderSQLite {
            try FileManager.default.createDirectory(atPath: location, withIntermediateDirectories: true)
        }
    }

    func open() throws -> MessageStore { try MessageStore(location: location) }

    func setDown(_ isDown: Bool) async throws {
        if kind == .postgres {
            try await psql("ALTER DATABASE \(name) ALLOW_CONNECTIONS \(!isDown)")
            try await endConnections()
        } else if isDown {
            try FileManager.default.moveItem(atPath: location, toPath: location + ".away")
            try Data().write(to: URL(filePath: location))
        } else {
            try FileManager.default.removeItem(atPath: location)
            try FileManager.default.moveItem(atPath: location + ".away", toPath: location)
        }
    }

    func endConnections() async throws {
        try await psql("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = '\(name)'")
    }

    /// - Parameter url: `nil` = the server's first database.
    @discardableResult
    func psql(_ statement: String, at url: String? = nil) async throws -> String {
        try await withCheckedThrowingContinuation { caller in
            Thread.detachNewThread {
                let (process, pipe) = (Process(), Pipe())
                process.executableURL = URL(filePath: "/usr/bin/env")
                process.arguments = ["psql", "-XAtq", url ?? Self.server!, "--command", statement]
                process.standardOutput = pipe
                caller.resume(
                    with: Result {
                        try process.run()
                        let output = pipe.fileHandleForReading.readDataToEndOfFile()
                        process.waitUntilExit()
                        guard process.terminationStatus == 0 else { throw CocoaError(.executableLoad) }
                        return String(decoding: output, as: UTF8.self)
                    })
            }
        }
    }
}

func row(_ sequence: Int, day: BusinessDay = testDay, debtor: UInt32 = 7, text: String = "王小明") -> MessageStore.Row {
    let bytes = Array("\(text) \(sequence)\0".utf8)
    let id = payment(debtor, 2, 1, sequence: UInt64(sequence), day: day).id
    return (MessageKey(id: id, digest: Digest(of: bytes)), bytes)
}

/// Repeats a call until it no longer throws.
func recovery(of call: () async throws -> Void) async throws {
    for _ in 0..<500 {
        if (try? await call()) != nil { return }
        try await Task.sleep(for: .milliseconds(20))
    }
    try await call()
}
