import Glibc
import NIOCore

/// Handles the events of the NIO channel and writes ciphertext to it.
extension SecureConnection {
    /// Sets the options that a channel needs before it gets a `SecureConnection`. Returns its options, to set others.
    @discardableResult
    package static func setOptions(of channel: any Channel) throws -> any NIOSynchronousChannelOptions {
        guard let options = channel.syncOptions else { preconditionFailure("a channel of another kind of loop") }
        try options.setOption(.tcpOption(.tcp_nodelay), value: 1)
        try options.setOption(.allowRemoteHalfClosure, value: true)
        // `ReceiveBuffer` has one buffer.
        try options.setOption(.maxMessagesPerRead, value: 1)
        // While the socket still writes one full buffer of encrypted bytes, the next buffer may already be prepared.
        try options.setOption(
            .writeBufferWaterMark, value: .init(low: TLSBuffers.ciphertextBytes / 2, high: TLSBuffers.ciphertextBytes))
        return options
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        let memory = ReceiveBuffer(
            shared: buffers.received(on: context.eventLoop),
            connection: NIOLoopBound(self, eventLoop: context.eventLoop))
        try? context.channel.syncOptions?.setOption(.recvAllocator, value: memory)
        if context.channel.isActive { begin() }
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        if phase != .closed { finishClosed(pendingEnd ?? .aborted) }
    }

    package func channelActive(context: ChannelHandlerContext) { begin() }

    package func channelInactive(context: ChannelHandlerContext) {
        guard phase != .closed else { return }
        do {
            try session.endOfStream()
            finishClosed(.goodbye)
        } catch {
            finishClosed(pendingEnd ?? .tls(error))
        }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard phase != .closed else { return }
        hasRead = true
        hasPartialRecord = true
        var buffer = unwrapInboundIn(data)
        if heldBytes == 0 { handle(&buffer) }
        if phase != .closed, buffer.readableBytes > 0 {
            // A buffer of its own, because the next connection reads into this one.
            held.writeImmutableBuffer(buffer)
            heldBytes = held.readableBytes
            applyReading()
        }
        buffers.putBack(received: buffer)
    }

    /// Handles the bytes that had to wait, as far as the delegate allows it now and the peer reads its replies.
    package func resume() {
        guard heldBytes > 0, held.readableBytes > 0, phase != .closed, !receiving else { return }
        // While this function works on the bytes, `held` is empty, so a call from inside does nothing.
        var bytes = ByteBuffer()
        swap(&bytes, &held)
        handle(&bytes)
        guard phase != .closed else { return }
        let handled = heldBytes - bytes.readableBytes
        heldBytes = bytes.readableBytes
        if heldBytes > 0 { held = bytes } else if endsAfterHeld { endOfStream() }
        applyReading()
        if handled > 0, phase == .open { delegate?.connectionReadComplete(self) }
    }

    var mayReadMuch: Bool { delegate?.mayReadMuch(self) ?? false }

    /// Handles bytes piece by piece, while the delegate allows it and the peer reads its replies.
    private func handle(_ buffer: inout ByteBuffer) {
        while buffer.readableBytes > 0, phase != .closed, isKeepingUp, delegate?.mayReceive(self) ?? false {
            buffer.readWithUnsafeReadableBytes { bytes in
                let count = pieces.next(of: bytes)
                receive(UnsafeRawBufferPointer(rebasing: bytes[..<count]))
                return count
            }
        }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        // NIO also calls this at the end of the stream, and then asserts that the channel is still open. The delegate
        // might close it, so it hears only of reads that have brought bytes.
        guard exchange(&hasRead, with: false), phase == .open else { return }
        delegate?.connectionReadComplete(self)
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard context.channel.isWritable else { return }
        unsentReplies = 0
        if !queue.isEmpty || phase == .closing { pump() } else { resumeReading() }
    }

    /// Reads again when the peer has read enough of its replies. Bytes that are held come first.
    private func resumeReading() {
        applyReading()
        if isKeepingUp, !isQueued { resume() }
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .inputClosed? = event as? ChannelEvent, phase != .closed else { return }
        if heldBytes > 0 { endsAfterHeld = true } else { endOfStream() }
    }

    private func endOfStream() {
        // After its `close_notify` the peer may end its stream, while this side may still send.
        do {
            try session.endOfStream()
        } catch {
            end(pendingEnd ?? .tls(error))
        }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard phase != .closed else { return }
        switch (error as? IOError)?.errnoCode {
        // The kernel of a killed process resets its connections.
        case ECONNRESET, EPIPE: end(pendingEnd ?? .tls(.truncated))
        case ETIMEDOUT: end(pendingEnd ?? .silence)
        // NIO's own text may name the reason twice.
        case let code?: end(.socket(String(cString: strerror(code))))
        case nil: end(.socket("\(error)"))
        }
    }

    private var pendingEnd: ConnectionEnd? { phase == .closing ? .goodbye : nil }

    private func begin() {
        guard phase == .handshaking, deadline == nil, let context else { return }
        descriptor = try? context.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            $0
        }
        remoteHost = context.remoteAddress?.plainIPAddress ?? "?"
        remoteAddress = "\(remoteHost):\(context.remoteAddress?.port ?? 0)"
        startDeadline(Self.handshakeTimeout, .tls(.handshakeTimeout))
        receive(UnsafeRawBufferPointer(start: nil, count: 0))
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) {
        precondition(!receiving, "bytes arrived while bytes were delivered")
        receiving = true
        var reply = buffers.reply.take()
        var failure: TLSError?
        do {
            try session.receive(bytes, into: &reply) { event in handle(event) }
        } catch {
            failure = error
        }
        receiving = false
        if reply.readableBytes > 0, let context, phase != .closed {
            if !context.channel.isWritable { unsentReplies += reply.readableBytes }
            context.writeAndFlush(wrapOutboundOut(reply), promise: nil)
        }
        buffers.reply.putBack(reply)
        if let failure, phase != .closed { return end(.tls(failure)) }
        if flushWanted { pump() }
        closeIfBothNotified()
    }

    private func handle(_ event: TLSSession.Event) {
        switch event {
        case .established(let identity):
            peer = identity
            guard phase == .handshaking else { return }
            phase = .open
            cancelDeadline()
            delegate?.connectionEstablished(self, peer: identity)
            if !queue.isEmpty { flushWanted = true }
        case .plaintext(let bytes):
            guard phase == .open else { return }
            hasPartialRecord = false
            delegate?.connection(self, received: bytes)
        case .inputEnded:
            guard phase == .open else { return }
            delegate?.connectionInputEnded(self)
        }
    }

    /// Encrypts and writes until the queue is empty or the socket takes no more.
    func pump() {
        guard !receiving else {
            flushWanted = true
            return
        }
        guard !pumping, session.canSend, phase == .open || phase == .closing, let context else { return }
        flushWanted = false
        pumping = true
        var ciphertext = buffers.ciphertext.take()
        while !queue.isEmpty, phase != .closed, context.channel.isWritable {
            do {
                try session.encrypt(&queue, into: &ciphertext)
            } catch {
                pumping = false
                return end(.tls(error))
            }
            context.writeAndFlush(wrapOutboundOut(ciphertext), promise: nil)
            // Usually the socket has taken everything, so the same memory is used again.
            ciphertext.clear(minimumCapacity: 0)
        }
        buffers.ciphertext.putBack(ciphertext)
        pumping = false
        guard phase != .closed else { return }
        resumeReading()
        if phase == .closing, queue.isEmpty { sendCloseNotify() }
    }

    private func sendCloseNotify() {
        guard let context, session.canSend else { return }
        var ciphertext = buffers.ciphertext.take()
        session.finish(into: &ciphertext)
        let written = context.eventLoop.makePromise(of: Void.self)
        written.futureResult.assumeIsolated().whenSuccess { [weak self] in self?.closeNotifyHasLeft() }
        context.writeAndFlush(wrapOutboundOut(ciphertext), promise: written)
        buffers.ciphertext.putBack(ciphertext)
    }

    private func closeNotifyHasLeft() {
        closeNotifyLeft = true
        closeIfBothNotified()
        // This closes only the output, so that the last bytes arrive. A full close with unread input would send a TCP
        // reset, which may overtake them. The socket is closed when the peer ends its stream, or at the deadline.
        if phase == .closing { context?.close(mode: .output, promise: nil) }
    }

    private func closeIfBothNotified() {
        if phase == .closing, closeNotifyLeft, session.state == .inputEnded { end(.goodbye) }
    }

    /// Closes the socket at once and reports the reason to the delegate.
    func end(_ reason: ConnectionEnd) {
        guard phase != .closed else { return }
        let context = context
        finishClosed(reason)
        context?.close(promise: nil)
    }

    private func finishClosed(_ reason: ConnectionEnd) {
        phase = .closed
        cancelDeadline()
        queue = PlaintextQueue()
        let owner = delegate
        // The delegate may hold this connection. Without this line, the two would keep each other alive.
        delegate = nil
        context = nil
        owner?.connectionClosed(self, reason: reason)
    }

    func startDeadline(_ after: TimeAmount, _ reason: ConnectionEnd) {
        cancelDeadline()
        guard let context else { return }
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: after) { [weak self] () -> Void in
            self?.end(reason)
        }
    }

    private func cancelDeadline() {
        deadline?.cancel()
        deadline = nil
    }
}
