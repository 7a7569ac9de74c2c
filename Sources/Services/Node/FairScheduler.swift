import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanEngine
import SuanpanService
import SuanpanTLS
import Synchronization

/// Shares the time of the event loop between clients, so that none can delay the other nodes or other clients.
///
/// In each pass of the loop, all clients together get a `TimeShare`, and all TLS handshakes together another one.
/// Bytes that arrive later wait in their connection for the next pass. Then the accounts are served round-robin, one
/// piece each: the account of a participant has all its connections, and that of a machine all its handshakes. Bytes
/// from nodes never wait.
struct FairScheduler {
    private let passes: LoopPasses
    /// The pass in which the times of `clients` and `handshakes` were used.
    private var pass = 0
    /// When the loop began to work in that pass, and when it last ended an iteration.
    private var passBegan = MonotonicTime(0)
    private var iterationEnded = MonotonicTime(0)
    private var clients = Queue(time: .clients)
    private var handshakes = Queue(time: .handshakes)
    /// What the loop is working on: since when, and whether it is a client or a handshake.
    private var work: (since: MonotonicTime, isHandshaking: Bool)?
    /// The connection that is scheduled now.
    private var chosen: SecureConnection?

    init(passes: LoopPasses) { self.passes = passes }

    var nobodyWaits: Bool { clients.isEmpty && handshakes.isEmpty }

    /// Whether a connection may have its next piece handled now. If not, the connection joins the queue.
    mutating func mayReceive(_ connection: SecureConnection, now: MonotonicTime) -> Bool {
        stopWork(now)
        let account = Account(rawValue: connection.account)
        if account == .node { return true }
        let isChosen = chosen === connection
        chosen = nil
        if !isChosen {
            if connection.isQueued { return false }
            guard isOpen(to: account) else {
                if account.isHandshaking { handshakes.join(connection) } else { clients.join(connection) }
                return false
            }
        }
        work = (now, account.isHandshaking)
        return true
    }

    /// Whether the next bytes of a connection can be handled at once.
    mutating func isOpen(to connection: SecureConnection, now: MonotonicTime) -> Bool {
        stopWork(now)
        return isOpen(to: Account(rawValue: connection.account))
    }

    private func isOpen(to account: Account) -> Bool {
        account == .node || (account.isHandshaking ? handshakes.isOpen : clients.isOpen)
    }

    /// The next connection, if there is time left in this pass. The caller resumes it.
    mutating func next(now: MonotonicTime) -> SecureConnection? {
        stopWork(now)
        chosen = clients.next() ?? handshakes.next()
        return chosen
    }

    mutating func endIteration(now: MonotonicTime) {
        iterationEnded = now
        work = nil
        chosen = nil
    }

    private mutating func stopWork(_ now: MonotonicTime) {
        if pass != passes.count {
            pass = passes.count
            clients.time.endPass(busy: iterationEnded - passBegan)
            handshakes.time.endPass(busy: iterationEnded - passBegan)
            passBegan = now
        }
        guard let work else { return }
        if work.isHandshaking {
            handshakes.time.use(now - work.since)
        } else {
            clients.time.use(now - work.since)
        }
        self.work = nil
    }
}

/// Counts how often the event loop has polled its sockets.
///
/// NIO first runs all tasks that are due. While iterations follow each other without a pause, it never comes to the
/// sockets.
final class LoopPasses: NIOEventLoopMetricsDelegate {
    private let passes = Atomic(0)
    var count: Int { passes.load(ordering: .relaxed) }

    func processedTick(info: NIOEventLoopTickInfo) { passes.add(1, ordering: .relaxed) }
}

extension FairScheduler {
    /// Who is charged for the work of a connection.
    struct Account: Hashable {
        let rawValue: UInt64
        private static let handshakeBit: UInt64 = 1 << 63

        static let node = Account(rawValue: 1)
        /// All operators together, and all regulators and backups together.
        private static let operators = Account(rawValue: 2)
        private static let regulators = Account(rawValue: 3)

        /// A connection whose TLS handshake is not complete, so only its address is known.
        ///
        /// - Parameter node: the node that has this address. Other callers in the same network have another account.
        static func handshake(from address: SocketAddress?, node: NodeID?) -> Account {
            let caller = node?.hashValue ?? (address?.machine).hashValue
            return Account(rawValue: UInt64(UInt(bitPattern: caller)) | handshakeBit)
        }

        init(rawValue: UInt64) { self.rawValue = rawValue }

        init(_ authority: Authority) {
            switch authority.account {
            case .node: self = .node
            case .participant(let id): self.init(rawValue: 16 + UInt64(id.rawValue))
            case .regulator, .backup: self = .regulators
            default: self = .operators
            }
        }

        var isHandshaking: Bool { rawValue & Self.handshakeBit != 0 }
    }

    /// The connections that wait, and the time of their kind.
    private struct Queue {
        var time: TimeShare
        private var waiting = FairQueue<UInt64, SecureConnection>()

        init(time: TimeShare) { self.time = time }

        var isEmpty: Bool { waiting.isEmpty }
        /// Whether a new piece can be handled at once.
        var isOpen: Bool { waiting.isEmpty && time.hasTimeLeft }

        mutating func join(_ connection: SecureConnection) {
            connection.isQueued = true
            waiting.join(connection, of: connection.account)
        }

        /// The next connection, if there is time left.
        mutating func next() -> SecureConnection? {
            while time.hasTimeLeft, let connection = waiting.next() {
                connection.isQueued = false
                if !connection.isClosed { return connection }
            }
            return nil
        }
    }
}

/// The longest loop iteration in the last minute or two, in CPU time of its thread. An iteration is everything that the
/// loop does between two calls of `endIteration`. To read the CPU time takes a system call, so an iteration that ends
/// within a millisecond of the last reading counts together with the next one.
struct LongestIteration {
    private static let window = MonotonicTime.Span.seconds(60)
    private var cpu: UInt64 = 0
    private var readAt = MonotonicTime(0)
    private var current = MonotonicTime.Span.zero
    private var previous = MonotonicTime.Span.zero
    private var windowEnd = MonotonicTime(0)

    var span: MonotonicTime.Span { max(current, previous) }

    mutating func ended(now: MonotonicTime) {
        guard now - readAt >= .milliseconds(1) else { return }
        readAt = now
        if now >= windowEnd {
            previous = current
            current = .zero
            windowEnd = now + Self.window
        }
        let before = cpu
        cpu = ProcessClock.threadCPU
        if before > 0 { current = max(current, MonotonicTime.Span(nanoseconds: cpu - before)) }
    }
}
