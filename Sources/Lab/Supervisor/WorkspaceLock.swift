import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanWorkspace

/// The one lock of a workspace. A supervisor holds it while it runs, and so does a command that creates or removes the
/// cluster. It locks the folder itself, so that it needs no file, and works on a full disk.
package struct WorkspaceLock: Sendable {
    private let descriptor: Int32
    /// The folder, if it was made for this lock.
    private let madeFolder: String?

    /// Ends a supervisor that is idle. Throws an error if nodes run, or will run again when a fault ends.
    package init(_ workspace: Workspace, makesFolder: Bool = false) async throws {
        madeFolder = makesFolder && !FileStore.exists(workspace.root) ? workspace.root : nil
        let timeout = Duration.startTimeout
        let locked = try await poll(every: .milliseconds(20), for: timeout) { () -> Int32? in
            if makesFolder { try FileStore.makeDirectory(workspace.root) }
            let folder = open(workspace.root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard folder >= 0 else {
                if errno == ENOENT || errno == ENOTDIR { throw Failure.noCluster(workspace: workspace.root) }
                throw Failure.file(path: workspace.root, action: "open", code: errno)
            }
            // The last holder may have removed the folder.
            var status = stat()
            if flock(folder, LOCK_EX | LOCK_NB) == 0, fstat(folder, &status) == 0, status.st_nlink > 0 { return folder }
            close(folder)
            guard let other = try workspace.supervision() else { return nil }
            if other.isIdle {
                _ = try? await SupervisorClient(workspace).down(onlyIfIdle: true)
            } else if other.phase == .running, other.changes == 0 || !other.runningNodes.isEmpty {
                throw Failure(
                    .alreadyRunning,
                    "the cluster in \(workspace.root) runs already (process \(other.pid)): 'suanpan cluster "
                        + "status' shows it, 'suanpan cluster restart N' starts a node that is down, and "
                        + "'suanpan cluster down' stops it")
            }
            return nil
        }
        guard let locked else {
            throw Failure.timeout(
                waitingFor: "the lock of \(workspace.root)", timeout, state: "'lslocks' shows which process has it")
        }
        descriptor = locked
    }

    /// Releases the lock. Also removes the folder that was made for the lock, if nothing has been put there.
    package func release() {
        if let madeFolder { rmdir(madeFolder) }
        // A child that is just starting has a copy of the descriptor.
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }
}

extension Workspace {
    /// Creates a cluster that this command does not start. Its nodes may belong on other machines.
    package func create(_ new: NewCluster, progress: (String) -> Void = { _ in }) async throws {
        let lock = try await WorkspaceLock(self, makesFolder: true)
        defer { lock.release() }
        try create(new, isForHere: false, ports: PortReservation(), progress: progress)
    }

    /// Deletes a stopped cluster with its data. Throws an error if it runs.
    package func purge(keepsDirectory: Bool = false) async throws {
        let lock: WorkspaceLock
        do { lock = try await WorkspaceLock(self) } catch let failure as Failure where failure.code == .alreadyRunning {
            throw Failure(
                .alreadyRunning,
                "the cluster in \(root) still runs: stop it first, with 'suanpan cluster down'. Nothing was removed")
        }
        defer { lock.release() }
        try await delete(keepsDirectory: keepsDirectory)
    }

    /// Stops the cluster if it runs, and purges it.
    package func remove() async throws {
        if try supervision() != nil { try await SupervisorClient(self).down() }
        try await purge()
    }
}
