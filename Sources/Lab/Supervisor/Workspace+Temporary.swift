import Glibc
import SuanpanFiles
import SuanpanWorkspace
import Subprocess

extension Workspace {
    /// A workspace in `$TMPDIR` whose name nobody can guess. Its folder does not exist yet.
    package static func temporary() -> Workspace {
        let parent = getenv("TMPDIR").map { String(cString: $0) } ?? ""
        let name = "suanpan-" + String(UInt64.random(in: .min ... .max), radix: 36)
        return Workspace(path: "\(parent.isEmpty ? "/tmp" : parent)/\(name)")
    }

    /// Runs `body`, and then removes the whole folder. If this process is killed meanwhile, a shell in a session of
    /// its own sees the end of its input, and removes the folder instead.
    package func removing<Value: Sendable>(after body: () async throws -> Value) async throws -> Value {
        // The cluster's processes die a moment after this one, and may write until then. So it removes twice.
        let script = #"trap '' INT TERM HUP; read -r _; rm -rf "$0"; sleep 1; rm -rf "$0""#
        var options = PlatformOptions()
        options.createSession = true
        let result = try await Subprocess.run(
            .path("/bin/sh"), arguments: ["-c", script, root], platformOptions: options, input: .inputWriter,
            output: .discarded, error: .discarded
        ) { shell -> Result<Value, any Error> in
            defer { if (try? FileStore.removeAll(root)) != nil { try? shell.send(signal: .kill) } }
            do { return .success(try await body()) } catch { return .failure(error) }
        }
        return try result.closureResult.get()
    }
}
