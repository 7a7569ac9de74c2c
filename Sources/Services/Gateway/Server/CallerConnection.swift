import Glibc
import NIOCore
import NIOHTTP1
import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanTLS

/// One connection of a caller. It charges each request to the caller's quotas, and runs it in a task.
final class CallerConnection {
    /// A class, because a struct would be copied with all its references for each look at one field.
    private final class OpenRequest {
        let head: HTTPRequestHead
        let route: String
        let isRead: Bool
        /// Whether the request may cover thousands of payments, as a batch or a statement does.
        var isBulk: Bool
        /// Whether a long body makes it bulk work.
        let isUsual: Bool
        /// How many bytes of its body count for its caller.
        var bodyBytes = 0
        let isPoll: Bool
        /// The name of the list in the body, if the route takes many items.
        let list: String?
        let rate: RequestRate
        let start: NIODeadline = .now()
        var held: [(quota: Quota, count: Int)] = []
        var task: Task<Void, Never>?

        init(_ head: HTTPRequestHead, route: String, kind: Route.Kind, list: String?, rate: RequestRate) {
            self.head = head
            self.route = route
            self.list = list
            self.rate = rate
            isRead = head.method == .GET || kind == .statement
            isBulk = kind == .statement || kind == .batch
            isUsual = kind == .usual
            isPoll = kind == .poll || kind == .authorisation && head.method == .GET
        }
    }

    let channel: any Channel
    let host: String
    private(set) var peer: PeerIdentity?
    private let listener: GatewayListener
    private var http: HTTPServer?
    private var authority = Authority(roles: [])
    private var caller: Caller = nil
    /// Whether the connection counts for its caller. Until then it counts as a handshake.
    private var isCounted = false
    private var open: OpenRequest?
    /// The end of the time for which an injected fault holds the response.
    private var delay: Scheduled<Void>?

    init(_ channel: any Channel, of listener: GatewayListener) throws {
        self.channel = channel
        self.listener = listener
        host = channel.remoteAddress?.ipAddress ?? "?"
        try channel.syncOptions?.setOption(.tcpOption(.tcp_nodelay), value: 1)
        // NIO's own allocator would keep up to 64 KiB for each waiting connection.
        try channel.syncOptions?.setOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 4_096))
        let tls = try TLSHandler(context: listener.tls, buffers: listener.buffers) { self.shookHands($0) }
        try channel.pipeline.syncOperations.addHandler(tls)
        let http = HTTPServer(limits: listener.limits.http) { self.received($0, on: $1) }
        http.admit = { head throws(HTTPError) in try self.admit(head) }
        http.admitChunk = { length throws(HTTPError) in try self.admitBody(of: length) }
        http.responded = { self.release() }
        try http.accept(channel)
        self.http = http
        channel.closeFuture.assumeIsolated().whenComplete { _ in
            self.closed()
            listener.remove(self)
        }
    }

    func close() { channel.close(promise: nil) }

    /// Takes no further request, and ends a waiting poll or an injected delay.
    func drain() {
        http?.drain()
        if open?.isPoll == true { cancel() }
        delay.take()?.cancel()
    }

    func cancel() { open?.task?.cancel() }

    private func shookHands(_ result: Result<PeerIdentity, TLSError>) {
        switch result {
        case .failure(let error): listener.refused(host, because: error)
        case .success(let peer):
            // The handshake may have begun with older files.
            guard listener.tls.distrust(of: peer) == nil else { return close() }
            self.peer = peer
            authority = peer.authority(in: listener.cluster)
            caller = authority.participants.first.map { .participant($0) } ?? peer.roles(in: listener.cluster).first
            // Over the limit, its first request learns why.
            try? count()
        }
    }

    private func count() throws(HTTPError) {
        guard !isCounted else { return }
        try listener.connections.take(1, for: caller)
        isCounted = true
        listener.endHandshake(of: self)
    }

    private func admit(_ head: HTTPRequestHead) throws(HTTPError) -> Int {
        let match = Gateway.routes.route(of: head)
        let isHealth = head.method == .GET && head.path == "/healthz"
        let limit = listener.service.bodyLimit?(head) ?? match?.route.bodyLimit ?? Message.maximumBytes
        let kind = match?.route.kind ?? .usual
        let request = OpenRequest(
            head, route: isHealth ? GatewayListener.healthRoute : match?.key ?? "other", kind: kind,
            list: match?.route.list, rate: kind == .authorisation ? listener.authorisationRate : listener.rate)
        open = request
        try count()
        guard listener.knowsRevocations || isHealth else {
            throw .later(.serviceUnavailable, GatewayServer.lacksRevocations)
        }
        try request.rate.take(for: caller, now: request.start)
        try take(1, of: listener.requests)
        if request.isBulk { try take(1, of: listener.bulkRequests) }
        // A longer body gets 413, and is never kept.
        if let length = head.bodyLength, length > 0, length <= limit { try admitBody(of: length) }
        return limit
    }

    /// Counts a body before it is read: all at once if the head has its length, or else chunk by chunk.
    ///
    /// - Parameter length: of all its bytes so far.
    private func admitBody(of length: Int) throws(HTTPError) {
        if length > 64 << 10, open?.isUsual == true, open?.isBulk == false {
            open?.isBulk = true
            try take(1, of: listener.bulkRequests)
        }
        if length > listener.limits.largeBody,
            open?.held.contains(where: { $0.quota === listener.largeBodies }) == false
        {
            try take(1, of: listener.largeBodies)
        }
        let counted = min(length, listener.limits.largeBody)
        try listener.bytes.take(counted - (open?.bodyBytes ?? 0), for: caller)
        open?.bodyBytes = counted
    }

    private func take(_ count: Int, of quota: Quota) throws(HTTPError) {
        try quota.take(count, for: caller)
        open?.held.append((quota, count))
    }

    private func received(_ request: Result<HTTPRequest, HTTPError>, on connection: HTTPConnection) {
        if !isCounted { http?.drain() }
        switch request {
        case .failure(let error): send(HTTPResponse(error, route: open?.route), on: connection)
        case .success where open?.route == GatewayListener.healthRoute:
            send(listener.health, on: connection)
        case .success(let request):
            do {
                // Only a complete body counts here, so that a slow upload keeps nobody out.
                let length = min(request.body.readableBytes, listener.bulkBytes.limit.each)
                if open?.isBulk == true, length > 0 { try take(length, of: listener.bulkBytes) }
            } catch {
                return send(HTTPResponse(error, route: open?.route), on: connection)
            }
            let list = open?.list
            let bound = NIOLoopBound(self, eventLoop: channel.eventLoop)
            let lane = listener.lane(of: caller, isBulk: open?.isBulk == true)
            open?.task = lane.start { [respond = listener.service.respond, authority, channel] in
                if let list, let count = try? BulkRequest(Array(buffer: request.body), list: list).count {
                    bound.eventLoop.execute { bound.value.charge(items: count) }
                }
                let (response, fault) = await respond(request, authority) { channel.isActive }
                if response.nextPart != nil { await connection.stream(response) }
                return { bound.value.deliver(response, with: fault, on: connection) }
            }
            if listener.isStopping { drain() }
        }
    }

    private func charge(items count: Int) { open?.rate.charge(count - 1, to: caller) }

    private func deliver(_ response: HTTPResponse, with fault: ResponseFault?, on connection: HTTPConnection) {
        switch fault {
        case nil: finished(response, on: connection)
        case .lost(let loss):
            log(response, loss: .injectedFault)
            if loss.showsPart { connection.sendPart(of: response, endsInHead: loss == .cutInHead) }
            guard loss == .stalledInBody else { return end(by: loss) }
            wait(milliseconds: ResponseLoss.stallMilliseconds) { self.end(by: loss) }
        case .late(let milliseconds, let released):
            wait(milliseconds: milliseconds) {
                released()
                self.finished(response, on: connection)
            }
        }
    }

    /// The wait ends early if the caller leaves, or the gateway stops.
    private func wait(milliseconds: UInt32, then action: @escaping () -> Void) {
        let timer = channel.eventLoop.scheduleTask(in: .milliseconds(http == nil ? 0 : Int64(milliseconds))) {}
        delay = timer
        timer.futureResult.assumeIsolated().whenComplete { _ in action() }
    }

    private func end(by loss: ResponseLoss) {
        open?.task = nil
        release()
        if loss == .closed { return close() }
        // The kernel resets a connection that is closed with no time to linger (socket(7)).
        if loss == .reset { _ = (channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0)) }
        // A broken connection lacks the last message of TLS, so the close begins behind that handler.
        try? channel.pipeline.syncOperations.context(handlerType: TLSHandler.self).close(promise: nil)
    }

    private func finished(_ response: HTTPResponse, on connection: HTTPConnection) {
        open?.task = nil
        guard http != nil, let open else {
            log(response, loss: .connectionClosed)
            return release()
        }
        do {
            // A caller that reads nothing must not leave a thousand long responses here. It can repeat a read, or
            // the items of a short request.
            let isRepeatable = open.isRead || open.list != nil && !open.isBulk
            if isRepeatable, response.nextPart == nil, response.bytes.count > listener.limits.http.bodyBytes {
                try take(min(response.bytes.count, listener.bytes.limit.each), of: listener.bytes)
            }
            send(response, on: connection)
        } catch {
            send(HTTPResponse(error), on: connection)
        }
    }

    private func log(_ response: HTTPResponse, loss: RequestLog.Loss? = nil) {
        listener.requestLog?.add(response, to: open?.head, route: open?.route ?? "other", from: caller, loss: loss)
    }

    private func send(_ response: HTTPResponse, on connection: HTTPConnection) {
        log(response)
        listener.responses[.init(route: open?.route ?? "other", status: response.status.code), default: 0] += 1
        if let open, !open.isPoll, !open.isBulk {
            listener.latency.add(.init(nanoseconds: UInt64((NIODeadline.now() - open.start).nanoseconds)))
        }
        guard response.nextPart == nil else { return connection.endStream() }
        guard response.status == .tooManyRequests else {
            return listener.pace(for: caller) { connection.send(response) }
        }
        // A refusal may cost a new handshake. A caller that ignores Retry-After must not keep the event loop busy so.
        channel.eventLoop.scheduleTask(in: .seconds(1)) { connection.send(response) }
    }

    private func release() {
        guard open?.task == nil, let request = open.take() else { return }
        for (quota, count) in request.held { quota.release(count, of: caller) }
        listener.bytes.release(request.bodyBytes, of: caller)
    }

    private func closed() {
        http = nil
        delay.take()?.cancel()
        if isCounted { listener.connections.release(1, of: caller) }
        // Only reads are cancelled. Cancelling a write when its connection is lost could leave half a batch.
        if open?.isRead == true { cancel() }
        release()
    }
}
