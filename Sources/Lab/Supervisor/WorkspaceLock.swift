import Glibc

/// The one lock of a workspace. A supervisor holds it for its life, and so does a command that creates or removes the
/// cluster. It locks the folder itself, so that it needs no file, and works on a full disk.
struct WorkspaceLock: Sendable {
    private let descriptor: Int32
    /// The folder, if it was made for this lock.
    private let madeFolder: String?

    /// Ends a supervisor that is idle. Throws an error if nodes run, or will run again when a fault ends.
    init(_ workspace: Workspace, makesFolder: Bool = false) async throws {
        madeFolder = makesFolder && !FileStore.exists(workspace.root) ? workspace.root : nil
        let timeout = Supervisor.startTimeout
        let locked = try await poll(every: .milliseconds(20), for: timeout) { () -> Int32? in
            if makesFolder { try FileStore.makeDirectory(workspace.root) }
            let folder = open(workspace.root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard folder >= 0 else {
                if errno == ENOENT || errno == ENOTDIR { throw LaunchError.noCluster(workspace: workspace.root) }
                throw LaunchError.file(path: workspace.root, action: "open", code: errno)
            }
            // The last holder may have removed the folder.
            var status = stat()
            if flock(folder, LOCK_EX | LOCK_NB) == 0, fstat(folder, &status) == 0, status.st_nlink > 0 { return folder }
            close(folder)
            guard let other = try workspace.supervision() else { return nil }
            if other.isIdle {
                _ = try? await SupervisorClient(workspace).down(onlyIfIdle: true)
            } else if other.phase == .running, other.changes == 0 || !other.runningNodes.isEmpty {
                let dir = workspace.flag
                throw LaunchError.failed(
                    "the cluster in \(workspace.root) runs already (process \(other.pid)): 'suanpan cluster "
                        + "status\(dir)' shows it, 'suanpan cluster restart N\(dir)' starts a node that is down, and "
                        + "'suanpan cluster down\(dir)' stops it")
            }
            return nil
        }
        guard let locked else {
            throw LaunchError.timeout(
                waitingFor: "the lock of \(workspace.root)", timeout, state: "'lslocks' shows which process has it")
        }
        descriptor = locked
    }

    /// Also removes the folder that was made for the lock, if nothing has been put there.
    func release() {
        if let madeFolder { rmdir(madeFolder) }
        // A child that is just starting has a copy of the descriptor.
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }
}
