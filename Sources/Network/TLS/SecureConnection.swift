import Glibc
import NIOCore
import SuanpanWire

/// Events of a `SecureConnection`, called on its event loop.
///
/// `connectionClosed` is always the last call and comes exactly once, even if `connectionEstablished` never came.
package protocol SecureConnectionDelegate: AnyObject {
    /// The handshake is done and the peer's certificate is verified. Bytes may be sent from now on.
    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity)
    /// Called before each piece of what the peer sent is handled. After `false` the connection keeps its bytes and
    /// reads no more. The delegate calls `resume` later, and is called again.
    func mayReceive(_ connection: SecureConnection) -> Bool
    /// Called before each read from the socket. After `false` the connection reads only what fits into one piece. What
    /// has to wait should wait in the socket, because it would cost memory here.
    func mayReadMuch(_ connection: SecureConnection) -> Bool
    /// Bytes from the peer. They are valid only inside this call, and may start and end anywhere in a message.
    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer)
    /// All bytes that the socket had are delivered. This is the place to process them together.
    func connectionReadComplete(_ connection: SecureConnection)
    /// The peer sent `close_notify`, and sends nothing more. Replies may still be sent; then call `close`.
    func connectionInputEnded(_ connection: SecureConnection)
    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd)
}

extension SecureConnectionDelegate {
    package func mayReceive(_ connection: SecureConnection) -> Bool { true }
    package func mayReadMuch(_ connection: SecureConnection) -> Bool { true }
}

package enum ConnectionEnd: Error, Hashable, Sendable, CustomStringConvertible {
    /// The normal end: this side called `close`, or the peer sent `close_notify`.
    case goodbye
    case aborted
    /// TLS refused or broke the connection. `truncated` means that the peer disappeared, perhaps because it was killed.
    case tls(TLSError)
    /// The peer's machine did not respond for too long, or its process read nothing.
    case silence
    case socket(String)

    package var description: String {
        switch self {
        case .goodbye: "closed"
        case .aborted: "aborted by this side"
        case .tls(let error): error.description
        case .silence: "the peer did not read or respond for too long"
        case .socket(let text): text
        }
    }
}

/// The last handler in the pipeline of a connection. It owns the TLS session and passes plaintext to its delegate.
///
/// Everything runs on the channel's event loop. `send` only queues bytes. One `flush` in each loop iteration encrypts
/// them, in full records, from the queued slabs directly into the buffer for the socket. Bytes are encrypted only when
/// the socket can take them. Until then they wait as plaintext, and `queuedBytes` counts them.
package final class SecureConnection: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    /// Timeout for the handshake, from connect or accept on.
    static let handshakeTimeout = TimeAmount.seconds(5)
    /// Timeout for `close`: queued bytes have to leave, and the peer has to close too.
    private static let closeTimeout = TimeAmount.seconds(2)

    /// For the owner's use: the number of the connection in its tables.
    package var token: UInt64 = 0
    /// For the owner's use: the account that is charged for the connection's work, and whether the connection waits for
    /// `resume`.
    package var account: UInt64 = 0
    package var isQueued = false
    /// When more plaintext than this waits for the socket, the connection stops reading until half of it has left. So a
    /// peer that sends requests but reads no replies has to wait. Set this on one side only: if both sides stopped
    /// reading, they would wait for ever.
    package var queueLimit: Int? { didSet { applyReading() } }
    /// `nil` until the handshake is done.
    package internal(set) var peer: PeerIdentity?
    /// The peer's IP address as text.
    package internal(set) var remoteHost = "?"
    /// The peer's IP address and port, for the log.
    package internal(set) var remoteAddress = "?"

    let session: TLSSession
    let buffers: TLSBuffers
    var delegate: (any SecureConnectionDelegate)?
    var context: ChannelHandlerContext?
    /// The channel's socket, valid while the channel is active. Asking NIO for it costs more than a system call.
    var descriptor: NIOBSDSocket.Handle?
    var queue = PlaintextQueue()
    var phase = Phase.handshaking
    var deadline: Scheduled<Void>?
    /// True while the session delivers plaintext. Nobody may call the session then, so a `flush` waits.
    var receiving = false
    /// Whether bytes have arrived since the last `channelReadComplete`.
    var hasRead = false
    /// Whether the last bytes from the socket gave no plaintext, because the rest of their record is still on its way.
    package internal(set) var hasPartialRecord = false
    var pumping = false
    var flushWanted = false
    var closeNotifyLeft = false
    var pieces = TLSPieces()
    /// Ciphertext that has arrived and is not handled yet.
    var held = ByteBuffer()
    /// Number of bytes in `held`. It stays while `resume` works on them.
    var heldBytes = 0
    /// The peer has ended its stream behind the bytes in `held`.
    var endsAfterHeld = false
    /// Bytes that the session itself sent while it received (handshake messages, alerts and key updates), and that the
    /// socket has not taken yet.
    var unsentReplies = 0
    package private(set) var isReading = true

    enum Phase {
        case handshaking
        case open
        /// `close` was called. Queued bytes leave first, then `close_notify`. After that the socket is closed.
        case closing
        case closed
    }

    /// Creates a connection with the handshake role of `context`. Add it to a channel's pipeline as the only handler.
    package init(context: TLSContext, buffers: TLSBuffers, delegate: any SecureConnectionDelegate) throws(TLSError) {
        session = try TLSSession(context: context, buffers: buffers)
        self.buffers = buffers
        self.delegate = delegate
    }

    package var isClosed: Bool { phase == .closed }
    package var queuedBytes: Int { queue.byteCount }
    /// Encrypted bytes that NIO has not written yet, and those in the kernel that TCP has not sent yet. Costs a system
    /// call.
    package var socketBytes: Int {
        kernelBytes(Self.unsentRequest) + ((try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0)
    }
    /// All output that the other machine has not acknowledged. But 0 if none of it is on its way, because then the
    /// other program does not read. Costs up to three system calls.
    package var undeliveredBytes: Int {
        let unacknowledged = kernelBytes(Self.unacknowledgedRequest)
        guard unacknowledged > 0, case let onItsWay = unacknowledged - kernelBytes(Self.unsentRequest), onItsWay > 0
        else { return 0 }
        return onItsWay + socketBytes + queuedBytes
    }

    /// SIOCOUTQ and SIOCOUTQNSD of <linux/sockios.h>.
    private static let unacknowledgedRequest: UInt = 0x5411
    private static let unsentRequest: UInt = 0x894B

    /// 0 if the call fails.
    private func kernelBytes(_ request: UInt) -> Int {
        var bytes: Int32 = 0
        if let descriptor, context?.channel.isActive == true { _ = ioctl(descriptor, request, &bytes) }
        return Int(bytes)
    }

    /// Everything that this connection keeps in memory for its peer.
    package var waitingBytes: Int { queue.byteCount + heldBytes + unsentReplies }

    // MARK: What the owner calls

    /// For a connection that need not share its time with others: the delegate gets as much plaintext at once as has
    /// arrived. Most large frames then come whole, and need not be copied together.
    package func receiveLargePieces() { pieces.size = TLSBuffers.plaintextBytes - TLSBuffers.recordBytes }

    /// Keeps the 34 KB of OpenSSL's buffers, and saves an allocation for each TLS record. Use it for few connections.
    package func keepBuffers() { session.keepBuffers() }

    /// Queues bytes, which leave with the next `flush`. Does nothing if the connection is closing or closed.
    package func send(_ parts: [OutputQueue.Part]) {
        guard phase == .handshaking || phase == .open else { return }
        for part in parts { queue.append(part) }
        applyReading()
    }

    /// Encrypts and sends queued bytes until the socket takes no more. The rest leaves by itself later.
    package func flush() {
        guard !queue.isEmpty else { return }
        pump()
    }

    /// Sends the queued bytes and `close_notify`, and closes. It closes after `closeTimeout` in any case.
    package func close() {
        guard phase == .open || phase == .handshaking else { return }
        guard phase == .open else { return end(.aborted) }
        phase = .closing
        // Reading must be on, to see the peer's `close_notify`.
        applyReading()
        startDeadline(Self.closeTimeout, .goodbye)
        pump()
    }

    /// Closes at once. With `reset` the peer gets a TCP reset, and not an end of stream.
    package func abort(reset: Bool = false) {
        guard phase != .closed else { return }
        if reset, let provider = context?.channel as? any SocketOptionProvider {
            // This already runs on the channel's event loop, so the option can be set directly.
            _ = provider.setSoLinger(linger(l_onoff: 1, l_linger: 0))
        }
        end(.aborted)
    }

    /// Whether the peer reads its replies, so that it may send more.
    var isKeepingUp: Bool {
        let limit = queueLimit ?? .max
        return phase == .closing || queue.byteCount + unsentReplies <= (isReading ? limit : limit / 2)
    }

    /// Starts or stops reading, depending on the queue, the phase, and what is still to be handled.
    func applyReading() {
        let wanted = isKeepingUp && heldBytes == 0
        guard wanted != isReading, phase != .closed, let context else { return }
        isReading = wanted
        try? context.channel.syncOptions?.setOption(.autoRead, value: wanted)
    }
}
