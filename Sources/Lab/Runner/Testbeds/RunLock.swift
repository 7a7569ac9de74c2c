import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanWorkspace

/// Keeps other experiments away from workspaces. Each would blame its own faults for what the other one does, or remove
/// the other one's cluster. The lock ends with its process.
package struct RunLock: Sendable {
    private var held: [(workspace: Workspace, descriptor: Int32)] = []

    /// - Parameters:
    ///   - existing: a workspace that has a cluster.
    ///   - new: the workspaces in which clusters will be made.
    /// - Throws: an error at once, if another process has one of them.
    package init(existing: Workspace? = nil, new: [Workspace] = []) throws {
        if let existing, !existing.hasCluster { throw Failure.noCluster(workspace: existing.root) }
        // Whoever runs an experiment must not take a time in which it slept for the cluster's fault.
        Standstills.watch()
        do {
            for workspace in [existing].compactMap({ $0 }) + new where !held.contains(where: { $0.0 == workspace }) {
                held.append((workspace, try Self.lock(workspace)))
            }
        } catch {
            release()
            throw error
        }
    }

    private static func lock(_ workspace: Workspace) throws -> Int32 {
        let path = workspace.runLockFile
        while true {
            try FileStore.makeDirectory(workspace.root)
            let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
            guard file >= 0 else { throw Failure.file(path: path, action: "open", code: errno) }
            guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
                let code = errno
                close(file)
                guard code == EWOULDBLOCK else { throw Failure.file(path: path, action: "lock", code: code) }
                let holder = FileStore.read(path).flatMap { Int32($0) }.map { " (process \($0))" } ?? ""
                throw Failure(
                    .alreadyRunning,
                    "another chaos run, benchmark, plan or demo\(holder) uses \(workspace.root): wait until it has "
                        + "ended, or choose another directory")
            }
            // The last holder may have removed the file just now.
            var status = stat()
            if fstat(file, &status) != 0 || status.st_nlink > 0 {
                let pid = "\(getpid())"
                if ftruncate(file, 0) == 0 { _ = write(file, pid, pid.utf8.count) }
                return file
            }
            close(file)
        }
    }

    /// Also removes the folders that have nothing else.
    package func release() {
        for (workspace, descriptor) in held {
            unlink(workspace.runLockFile)
            rmdir(workspace.root)
            // A child that is just starting has a copy of the descriptor.
            flock(descriptor, LOCK_UN)
            close(descriptor)
        }
    }
}
