import LocalCluster
import SuanpanClient
import Synchronization

/// A regulator's client that stays connected between queries. After an error, the next query gets a new one.
final class CachedClient: Sendable {
    private let workspace: Workspace
    /// `nil` while somebody uses it.
    private let kept = Mutex<SuanpanClient?>(nil)

    init(_ workspace: Workspace) { self.workspace = workspace }

    deinit { exchange(nil)?.close() }

    func run<Value>(_ query: (SuanpanClient) throws -> Value) throws -> Value {
        let client = try exchange(nil) ?? Access.asRegulator(workspace, timeoutSeconds: 3)
        do {
            let response = try query(client)
            // Two queries at the same time have two clients. One of them is enough later.
            exchange(client)?.close()
            return response
        } catch {
            client.close()
            throw error
        }
    }

    /// Keeps another client, and returns the one before.
    private func exchange(_ client: SuanpanClient?) -> SuanpanClient? {
        kept.withLock { kept in
            defer { kept = client }
            return kept
        }
    }
}
