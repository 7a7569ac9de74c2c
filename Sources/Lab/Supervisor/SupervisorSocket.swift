import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanText
import SuanpanWorkspace

/// What a command can ask of a supervisor. `SupervisorClient` explains each request.
enum SupervisorRequest: Codable, Sendable {
    case startAll
    case stopAll
    case down(onlyIfIdle: Bool)
    case start(Child)
    case stop(name: String)
    case restart([NodeID], program: String?)
    case unpause([NodeID])
    case wipe(NodeID)
    case retire(NodeID)
    case reloadCertificates(NodeID)
    case inject(Fault, duration: Duration?, endsWithCaller: Bool, acceptsLoss: Bool)
    case heal([Int])
    case end(number: Int)
    case awaitStoppedBanks(otherThan: Set<ParticipantID>)
}

/// One connection has one call:
///
/// ```
/// supervisor ──Supervision──▶ caller ──SupervisorRequest──▶ supervisor ──progress …, then done or failed──▶ caller
/// ```
/// A caller that ends its side of the connection, or dies, cancels the call.
enum SupervisorReply<Value: Codable & Sendable>: Codable, Sendable {
    case progress(String)
    case done(Value)
    case failed(Failure)
}

/// A Unix socket between a supervisor and its callers. A message is its length in four bytes, and then JSON. All
/// methods block.
///
/// Its name is in the abstract namespace (unix(7)), and comes from the device and the inode of the workspace. So the
/// path of the workspace may have any length, and the name ends together with the supervisor. Such a name has no
/// permissions: each side checks the user of the other one.
final class SupervisorSocket: Sendable {
    private let descriptor: Int32

    private init(_ descriptor: Int32) {
        self.descriptor = descriptor
        // A peer that is suspended must not block this process for ever.
        setTimeout(SO_SNDTIMEO, .seconds(5))
    }

    deinit { close(descriptor) }

    /// Calls `bind` or `connect` on a new socket. Returns `nil` and sets `errno` if that fails.
    private static func open(
        _ folder: stat, _ call: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32
    ) -> SupervisorSocket? {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        let opened = SupervisorSocket(descriptor)
        return withAbstractAddress("suanpan-\(folder.st_dev)-\(folder.st_ino)") { call(descriptor, $0, $1) } == 0
            ? opened : nil
    }

    /// `nil` = the name is still in use.
    static func listen(in workspace: Workspace) -> SupervisorSocket? {
        var folder = stat()
        guard stat(workspace.root, &folder) == 0, let listener = open(folder, { bind($0, $1, $2) }) else { return nil }
        return Glibc.listen(listener.descriptor, SOMAXCONN) == 0 ? listener : nil
    }

    /// `nil` = the workspace has no supervisor.
    static func connect(to workspace: Workspace) -> SupervisorSocket? {
        var folder = stat()
        guard stat(workspace.root, &folder) == 0, let connection = open(folder, { Glibc.connect($0, $1, $2) })
        else { return nil }
        return [geteuid(), folder.st_uid, 0].contains(connection.peer.user) ? connection : nil
    }

    /// The next connection of this user, or of root. `nil` after `shutDown`.
    func accept() -> SupervisorSocket? {
        while true {
            let accepted = Glibc.accept(descriptor, nil, nil)
            guard accepted >= 0 else {
                if errno == EINVAL { return nil }
                // The process may have run out of descriptors.
                usleep(10_000)
                continue
            }
            let connection = SupervisorSocket(accepted)
            if [geteuid(), 0].contains(connection.peer.user) { return connection }
        }
    }

    /// The process at the other end, as the kernel knows it.
    var peer: (pid: Int32, user: uid_t) {
        // The layout of `struct ucred`, which Swift does not import.
        var credentials: (pid: pid_t, user: uid_t, group: gid_t) = (0, .max, .max)
        var size = socklen_t(MemoryLayout.size(ofValue: credentials))
        getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &credentials, &size)
        return (credentials.pid, credentials.user)
    }

    /// A peer that is gone misses the message. `receive` notices that.
    func send(_ message: some Encodable) {
        let json = JSON.bytes(message)
        var rest = (withUnsafeBytes(of: UInt32(json.count)) { Array($0) } + json)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.send(descriptor, $0.baseAddress!, $0.count, Int32(MSG_NOSIGNAL)) }
            guard count >= 0 || errno == EINTR else { return shutDown() }
            rest = rest.dropFirst(max(count, 0))
        }
    }

    /// The next message; `nil` = the peer has ended its side.
    ///
    /// - Parameter timeout: zero = for ever.
    func receive<Message: Decodable>(
        _ type: Message.Type, timeout: Duration = .zero
    ) throws(Failure) -> Message? {
        setTimeout(SO_RCVTIMEO, timeout)
        guard let head = try read(4), let json = try read(Int(head.withUnsafeBytes { $0.load(as: UInt32.self) }))
        else { return nil }
        guard let message = try? JSON.decode(type, from: json) else {
            throw Failure(
                .processFailed,
                "process \(peer.pid) runs another version of this program: 'kill \(peer.pid)' stops it gracefully")
        }
        return message
    }

    /// Waits until the peer has ended its side, or the time is over.
    func awaitEnd(timeout: Duration = .zero) { _ = try? receive(Bool.self, timeout: timeout) }

    private func read(_ length: Int) throws(Failure) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: length)
        var done = 0
        while done < length {
            let count = bytes[done...].withUnsafeMutableBytes { recv(descriptor, $0.baseAddress!, $0.count, 0) }
            if count < 0, errno == EINTR { continue }
            if count < 0, errno == EAGAIN {
                throw Failure(
                    .processFailed,
                    "the supervisor (process \(peer.pid)) does not respond. If Ctrl-Z has suspended it, "
                        + "'kill -CONT \(peer.pid)' lets it continue; 'kill -9 \(peer.pid)' ends it with its cluster")
            }
            guard count > 0 else { return nil }
            done += count
        }
        return bytes
    }

    /// Ends this side. Replies still arrive.
    func stopSending() { shutdown(descriptor, Int32(SHUT_WR)) }

    /// Ends both sides, and so every wait on this socket.
    func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

    private func setTimeout(_ option: Int32, _ timeout: Duration) {
        let (seconds, attoseconds) = timeout.components
        var limit = timeval(tv_sec: Int(seconds), tv_usec: Int(attoseconds / 1_000_000_000_000))
        setsockopt(descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
    }
}
