import Foundation
import NIOCore
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire
import Synchronization
import Testing

/// One client does its worst, and others pay on.
extension TimedProcesses {
    /// The seconds of a load before an attack, and those in which it goes on. In the first second, connections are new.
    private static let (baseline, attacked) = (2...6, 7...13)

    /// Attacks node 1 beside a load, and expects that nobody but the attacker feels it.
    ///
    /// The disks of some machines stall all nodes in single seconds, with and without an attack. So this compares the
    /// medians of several seconds.
    ///
    /// The attacker gets only the processor time that nobody else wants. So the load feels what the node does for the
    /// attacker, and not that the two share a machine.
    ///
    /// - Parameter attack: runs once in each attacked second, or without a pause if it takes longer. What it returns
    ///   lives until the end of the attack.
    private func expectCalm<Attackers>(
        _ cluster: LocalCluster, during attack: @escaping () throws -> Attackers
    ) throws {
        try cluster.awaitPreferredLeaders()
        let memory = try cluster.memory()
        let load = try Load(cluster, rate: 1_000, seconds: 300)
        try load.awaitSecond(Self.baseline.upperBound)
        let terms = try cluster.status().shards.map(\.term)
        var attackers: [Attackers] = []
        for second in Self.attacked {
            try withIdlePriority { try attackers.append(attack()) }
            try load.awaitSecond(second)
        }
        attackers = []
        load.interrupt()
        let result = try load.finish()
        #expect(result.code == 130, "\(result)")

        let seconds = try load.latencies()
        func median(_ numbers: ClosedRange<Int>) -> Double {
            numbers.map { seconds[$0 - 1] }.sorted()[numbers.count / 2]
        }
        let (baseline, attacked) = (median(Self.baseline), median(Self.attacked))
        let ratio = (attacked / baseline * 10).rounded() / 10
        print(
            "p99 of a steady second: \(baseline) ms; of an attacked one: \(attacked) ms; ratio: \(ratio); all:", seconds
        )
        // The aim is a ratio of 2. Other work on the machine must not fail the test.
        #expect(attacked < 4 * baseline + 10)
        #expect(try cluster.status().shards.map(\.term) == terms, "\(cluster.log(of: 1).suffix(2_000))")
        try expectShortIterations(cluster)
        try eventually("the memory goes back", seconds: 30) { try cluster.memory() < memory + 150 }
    }

    /// Expects that no iteration of node 1's event loop has taken much CPU time. The limit is at least 50 ms.
    ///
    /// The same work takes several times as much CPU time on a slow or busy machine. Nodes 2 and 3 calibrate the limit:
    /// they carry the same load at the same time, and nobody attacks them. The limit never exceeds 250 ms, so that a
    /// fault which stalls all three nodes cannot excuse itself.
    private func expectShortIterations(_ cluster: LocalCluster) throws {
        let longest = try (1...3).map { node in
            try #require(try cluster.metrics(of: node)["suanpan_loop_longest_iteration_seconds"])
        }
        let unattacked = max(longest[1], longest[2])
        let limit = min(max(0.05, 5 * unattacked), 0.25)
        print("longest iteration of each node:", longest, "s; limit:", limit, "s")
        #expect(longest.allSatisfy { $0 < limit })
    }

    /// Runs this in a thread that gets only the processor time that nobody else wants.
    private func withIdlePriority(_ body: @escaping () throws -> Void) throws {
        let outcome = Mutex<Result<Void, any Error>>(.success(()))
        let done = DispatchSemaphore(value: 0)
        // This thread waits until the other one is done.
        nonisolated(unsafe) let body = body
        Thread.detachNewThread {
            let idle: Int32 = 5  // SCHED_IDLE, which Swift does not import
            var parameters = sched_param()
            sched_setscheduler(0, idle, &parameters)
            let result = Result { try body() }
            outcome.withLock { $0 = result }
            done.signal()
        }
        done.wait()
        try outcome.withLock { $0 }.get()
    }

    /// Floods node 1 for a second, over ten connections at the same time.
    /// - Returns: how often the bytes have left whole, for each connection.
    private func flood(_ attacker: Attacker, _ bytes: [UInt8]) throws -> [Int] {
        let probes = try (0..<10).map { _ in try attacker.connect() }
        let end = Date().addingTimeInterval(1)
        let counts = Mutex<[Int]>([])
        let threads = DispatchGroup()
        for probe in probes {
            threads.enter()
            // Only this thread uses the probe until the group is done.
            nonisolated(unsafe) let probe = probe
            Thread.detachNewThread {
                let count = (try? probe.flood(bytes) { Date() > end }) ?? -1
                counts.withLock { $0.append(count) }
                threads.leave()
            }
        }
        threads.wait()
        return counts.withLock { $0 }
    }

    /// 4,000 first messages of a handshake are less than a megabyte, and held the event loop for two seconds.
    @Test func handshakesOfStrangersDelayNobody() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let attacker = try Attacker(cluster)
        let context = try TLSContext(role: .client, credentials: attacker.credentials)
        var hello = ByteBuffer()
        try TLSSession(context: context, buffers: TLSBuffers()).start(into: &hello)
        let (handshake, text) = (Array(hello.readableBytesView), Array("GET / HTTP/1.1\r\n\r\n".utf8))
        try expectCalm(cluster) {
            for _ in 0..<8 {
                // A node has 128 places for handshakes. It would not even read what more callers at a time say.
                let sockets = try (0..<125).map { _ in
                    try RawSocket(connectingTo: attacker.target.address, port: attacker.target.port)
                }
                // Every fifth stranger does not speak TLS.
                for (number, socket) in sockets.enumerated() { socket.send(number % 5 == 0 ? text : handshake) }
                // The last one is answered when all others are.
                #expect(sockets.last?.receive() != nil)
            }
        }
    }

    /// Each key update has 27 bytes, and makes the node compute new keys. So the node ends a connection that has many.
    @Test func keyUpdatesDelayNobody() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let attacker = try Attacker(cluster)
        let texts = attacker.credentials.keyPEM + attacker.credentials.certificatePEM
        let file = try cluster.file("attacker.pem", String(decoding: texts, as: UTF8.self))
        func connect() throws -> KeyUpdater {
            let client = try KeyUpdater(attacker.target, file: file)
            #expect(client.isAnswered(attacker.hello))
            return client
        }
        let honest = try connect()
        honest.update(times: 10)
        try expectCalm(cluster) {
            for _ in 0..<50 {
                let client = try connect()
                client.update(times: 1_000)
                #expect(client.isEnded)
            }
        }
        #expect(cluster.log(of: 1).contains("changes its TLS keys"))
        var query = WireWriter()
        ClusterRequest().encode(request: 1, into: &query)
        #expect(honest.isAnswered(query.bytes))
    }

    /// Ten connections that only sent the smallest request held the event loop for a second.
    @Test func smallQuestionsWithLargeAnswersDelayNobody() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let attacker = try Attacker(cluster)
        var queries = WireWriter()
        for request in 1...4_000 { ClusterRequest().encode(request: UInt64(request), into: &queries) }
        try expectCalm(cluster) {
            let counts = try flood(attacker, queries.bytes)
            print("thousands of requests by connection:", counts.map { $0 * 4 })
            #expect(counts.count == 10 && counts.allSatisfy { $0 > 0 })
        }
    }

    /// The admin port has 32 places. Some callers ask for pages and never read them, and the others take all places and
    /// say nothing.
    @Test func callersOfTheAdminPortDelayNobody() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let port = try cluster.node(1).adminPort
        let queries = Array(String(repeating: "GET /metrics HTTP/1.1\r\n\r\n", count: 1_000).utf8)
        try expectCalm(cluster) {
            let callers = try (0..<96).map { _ in try RawSocket(connectingTo: "127.0.0.1", port: port) }
            for caller in callers.dropLast(32) { caller.send(queries) }
            #expect(try HTTP.get("/healthz", port: port).status == 200)
            withExtendedLifetime(callers) {}
        }
    }

    /// A thousand connections that sent all but the last byte of the largest frame took 1.3 GB, and much of it stayed.
    @Test func requestsThatNeverEndTakeLittleMemory() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let attacker = try Attacker(cluster)
        var frame = WireWriter()
        frame.frameHeader(length: Limits.maximumFrameBytes, type: .submit, request: 1)
        let almostWhole = frame.bytes + [UInt8](repeating: 0, count: Limits.maximumFrameBytes - frame.count - 1)
        let before = try cluster.memory()
        var highest = before
        try expectCalm(cluster) {
            var probes: [TLSProbe] = []
            for number in 1...60 {
                let probe = try attacker.connect()
                try probe.send(almostWhole)
                probes.append(probe)
                if number % 20 == 0 { highest = max(highest, try cluster.memory()) }
            }
            return probes
        }
        #expect(cluster.log(of: 1).contains("event=client_evicted"))
        print("resident before, at most, after:", before, highest, try cluster.memory(), "MB")
        // 420 such frames have 550 MB.
        #expect(highest < before + 400)
    }

    /// A node ends the connections of a revoked client a few at a time.
    @Test func manyRevokedConnectionsDelayNobody() throws {
        RawSocket.allowThousands()
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        // One certificate for each attacked second.
        let attackers = try Self.attacked.map { _ in try Attacker(cluster) }
        let probes = try attackers.map { attacker in try (0..<400).map { _ in try attacker.connect() } }
        var revoked = 0
        try expectCalm(cluster) {
            try cluster.revoke(attackers[revoked].credentials.certificatePEM, on: 1)
            revoked += 1
            try eventually("the connections of \(revoked) certificates end") {
                try cluster.unauthorised(by: 1) ?? 0 >= Double(400 * revoked)
            }
        }
        withExtendedLifetime(probes) {}
    }

    /// 16 repeated batches with other amounts kept the read thread busy for 23 s, and a query waited 18 s.
    @Test func alteredBatchesCauseFewReads() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let attacker = try Attacker(cluster, participant: 1)
        func batch(_ number: UInt64, amount: UInt64) -> [UInt8] {
            let records = (0..<UInt64(8_000)).flatMap { record in
                let id = Payment(sequence: number * 10_000 + record).id
                return Instruction(
                    id: id, kind: .agreementDebit, amount: amount, currency: 156, creditor: ParticipantID(1)
                ).withBytes(Array.init)
            }
            var frame = WireWriter()
            records.withUnsafeBytes { Submit.encode(request: number, shard: ShardID(1), records: $0, into: &frame) }
            return frame.bytes
        }
        let honest = Payment(debtor: 18, sequence: 1)
        #expect(try cluster.submit(honest).code == 0)
        let first = try attacker.connect()
        for number in 1...16 { #expect(try first.isAnswered(batch(UInt64(number), amount: 1))) }

        func metric(_ name: String) throws -> Double { try #require(try cluster.metrics(of: 1)[name]) }
        let before = try (metric("suanpan_duplicate_checks_total"), cluster.bytesRead())
        let probes = try (0..<4).map { _ in try attacker.connect() }
        for (place, probe) in probes.enumerated() {
            for number in 1...4 { try probe.send(batch(UInt64(place * 4 + number), amount: 2)) }
        }
        #expect(try cluster.run("payment", "\(honest.id)").code == 0)
        try eventually("all comparisons have begun") {
            try metric("suanpan_duplicate_checks_total") - before.0 >= 16 * 8_000
        }
        var last = -1.0
        try eventually("the read thread rests") {
            defer { last = (try? metric("suanpan_read_thread_busy_seconds_total")) ?? -1 }
            return try metric("suanpan_read_thread_busy_seconds_total") == last
        }
        // The node reads each batch from its socket, and the original from its disk.
        let timesRead = Double(try cluster.bytesRead() - before.1) / Double(16 * batch(1, amount: 2).count)
        print("bytes read for each byte of the batches:", timesRead)
        #expect((1..<5).contains(timesRead))
        withExtendedLifetime(probes) {}
    }

    /// A quiet connection took 115 KB for ever.
    @Test func quietConnectionsCostLittle() throws {
        RawSocket.allowThousands()
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let attacker = try Attacker(cluster)
        let warm = try (0..<200).map { _ in try attacker.connect() }
        let before = try cluster.memory()
        let quiet = try (0..<2_000).map { _ in try attacker.connect() }
        let each = (try cluster.memory() - before) * 1e6 / 2_000
        print("a quiet connection costs", Int(each), "bytes")
        // If the node had closed them, they would cost nothing.
        #expect(each > 10_000 && each < 25_000)
        withExtendedLifetime((warm, quiet)) {}
    }
}

/// A participant that attacks node 1.
private struct Attacker {
    let target: (address: String, port: UInt16)
    let credentials: TLSCredentials
    let hello: [UInt8]

    /// - Parameter participant: usually a bank that sends nothing in a load. So all payments there are those of others.
    init(_ cluster: LocalCluster, participant: UInt32 = 20) throws {
        target = try cluster.node(1).listener
        credentials = try cluster.credentials(of: participant)
        hello = cluster.hello(try #require(ClusterID(cluster.clusterID)))
    }

    /// A new connection, on which the node has answered the hello.
    func connect() throws -> TLSProbe {
        let probe = try TLSProbe(target, credentials)
        guard try probe.isAnswered(hello) else { throw Failure("the node does not answer a hello") }
        return probe
    }
}

extension LocalCluster {
    /// The memory that node 1 takes, in megabytes.
    fileprivate func memory() throws -> Double { try #require(try metrics(of: 1)["suanpan_resident_bytes"]) / 1e6 }

    /// The bytes that node 1 has read from files and sockets, as the kernel counts them.
    fileprivate func bytesRead() throws -> Int {
        let pid = try #require(try node(1).pid)
        let counters = try String(contentsOfFile: "/proc/\(pid)/io", encoding: .utf8)
        return try #require(counters.firstMatch(of: /rchar: (\d+)/).flatMap { Int($0.1) })
    }
}
