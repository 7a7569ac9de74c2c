import NIOCore
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanHTTP
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace

/// Three banks that pay each other through the gateways. They use only HTTPS, each with its own certificate.
///
/// One bank responds to its authorisation requests, and the gateways stand in for another one. A request that gets no
/// outcome goes to the next gateway, and so does each poll for events.
package actor GatewayLoad: Workload {
    static let banks = [4_001, 4_002, 4_003].map { ParticipantID($0) }
    private static let responding = banks[1]
    private static let withStandIn = banks[2]
    /// Each name and each account number contains one of these texts, so a search finds them all.
    static let personalData = (name: "Wang Xiuying", account: "6225880137")
    /// Any other outcome is a bug. With `debitDeclined`, for example, a gateway has not found a message.
    private static let outcomes: [Outcome] = [.accepted, .accountBlocked, .creditorTimeout, .creditorOffline]

    /// How many orders may be in flight. Each needs a connection, and retries. Without a limit, the handshakes and
    /// retries after an outage can take this process's CPU from the run, which then ends no fault and sees no recovery.
    private static let mostInFlight = 128

    /// How long a request waits for a silent gateway if there is another one, and how long that gateway is avoided.
    private static let patience = Duration.seconds(2)
    private static let avoidance = Duration.seconds(5)

    /// A `PUT` that is the same in each try.
    struct Order {
        let sender: ParticipantID
        let day: BusinessDay
        let id, path, body: String
    }

    /// What the banks read of a payment.
    struct Payment: Decodable {
        let id, outcome: String
        let amount: String?
        let window: WindowID?
    }

    struct Event: Decodable {
        let type: String
        let payment: Payment

        /// `nil` if it is no debit or credit.
        func booking(of bank: ParticipantID) -> GatewayObservations.Booking? {
            guard type == "debit" || type == "credit", let amount = UInt64(payment.amount ?? "") else { return nil }
            return .init(bank: bank, id: payment.id, isDebit: type == "debit", amount: amount, window: payment.window)
        }
    }

    let workspace: Workspace
    let settings: Scenario.Gateways
    /// Without pauses, a silent gateway is only busy, and giving up on it would add handshakes to its work.
    private let expectsPauses: Bool
    var observed = GatewayObservations()
    /// Whether `observed` has the statements too.
    var isComplete: Bool = false
    var orders: [Order] = []
    private var clock: any RunClock = SystemClock()
    var isSending = true
    /// The ids of all gateway processes that have run.
    var pids: Set<Int32> = []
    private(set) var senders: Task<Void, any Error>?
    private var watchers: [Task<Void, any Error>] = []
    /// For each bank, one client for each gateway.
    private(set) var clients: [ParticipantID: [HTTPClient]] = [:]
    /// The day of new ids, and how many it has. Each day uses the same references again.
    private var day = BusinessDay.none
    private var dayCount = 0
    private var openedDay = BusinessDay.none
    private var inFlight = 0
    /// The orders that wait until another one has ended, the oldest first.
    private var waiting: [CheckedContinuation<Void, Never>] = []
    /// When each new payment was due, and when it ended; `nil` = it has not.
    private var timings: [(due: MonotonicTime, end: MonotonicTime?, cause: Availability.Cause?)] = []
    /// For each gateway that was silent, when one request may try it again.
    private var avoidedUntil: [Int: ContinuousClock.Instant] = [:]

    package init(for scenario: Scenario, in workspace: Workspace) {
        (self.workspace, settings) = (workspace, scenario.gateways ?? Scenario.Gateways())
        expectsPauses = scenario.steps.contains { $0.fault.kind == .pauseGateway }
    }

    package func begin(_: RunRecord, _ clock: any RunClock) { self.clock = clock }

    /// Admits the banks, and lets them pay.
    package func start() async throws {
        try await connect()
        for bank in Self.banks { watchers.append(Task { try await follow(bank) }) }
        watchers.append(Task { try await watchProcesses() })
        senders = Task { try await send(rate: settings.rate) }
        // The gateways take a moment to connect for the new banks, which is no outage.
        try await waitUntil(for: .seconds(15)) { isSteady }
    }

    /// Admits the banks, and makes their clients.
    package func connect() async throws {
        // With 5 s for a response, a reservation outlasts the kill of a gateway.
        let banks: [DirectoryChange] = Self.banks.map { .participant(.bank($0, responseTimeout: 50)) }
        try await workspace.changeDirectory(banks + [.standIn(Self.withStandIn, true)])
        try await workspace.admin.addToGateway(Self.banks, standsIn: false)
        try await workspace.admin.addToGateway([Self.withStandIn], standsIn: true)
        day = try workspace.topology().calendar.day(at: Clocks.wall())
        let ports = try workspace.state().gateways.map { Int($0.port) }
        for bank in Self.banks {
            let credentials = try workspace.certificates.credentials(Certificates.name(of: bank))
            clients[bank] = ports.map {
                .init(host: "127.0.0.1", port: $0, credentials: credentials, bodyBytes: 1 << 30)
            }
        }
    }

    /// Whether payments are served, and none of the last two seconds has waited long enough for an outage.
    package var isSteady: Bool {
        let now = Clocks.monotonic()
        let recent = timings.reversed().prefix { now - $0.due < .seconds(2) }
        return recent.contains { $0.cause == nil && now - $0.due > .seconds(1) }
            && recent.allSatisfy { ($0.end ?? now) - $0.due < .milliseconds(500) }
    }

    /// The payments that were due since the clock began.
    var waits: [GatewayWait] {
        timings.filter { $0.due >= clock.start }.map {
            GatewayWait(due: clock.seconds(at: $0.due), end: $0.end.map(clock.seconds) ?? clock.now, cause: $0.cause)
        }
    }

    package func stop() {
        for task in watchers + [senders] { task?.cancel() }
        for client in clients.values.joined() { client.close() }
    }

    /// New ids have the next day from now on. The gateways refuse them until `openDay`.
    func beginNextDay() {
        day = day.next
        dayCount = 0
    }

    /// Does what `suanpan window calendar open-next` does.
    func openDay() async throws -> BusinessDay {
        try await workspace.admin.changeCalendar { [day] in $0.openedThrough = day }
        openedDay = day
        return day
    }

    // MARK: - Senders

    /// An open loop: payments are ordered at this rate, whatever becomes of the earlier ones.
    private func send(rate: Int) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            let start = ContinuousClock.now
            for number in 0... {
                timings.append((Clocks.monotonic(), nil, .unknown))
                group.addTask { try await self.pay(number) }
                // The payments of a standstill are left out, as in the main load.
                let still = Standstills.seconds(after: start).reduce(0) { $0 + $1.upperBound - $1.lowerBound }
                try await Task.sleep(until: start + .seconds(still) + .seconds(number + 1) / rate)
                guard isSending else { break }
            }
        }
    }

    /// The divisors have no common factor, so all combinations occur.
    private func pay(_ number: Int) async throws {
        let debtor = Self.banks[number % 3]
        let creditor = Self.banks[(number + 1 + number / 3 % 2) % 3]
        let isAuthorised = number % 5 < 2 && [Self.responding, Self.withStandIn].contains(creditor)
        let amount = UInt64(100 + number)
        let person = Self.personalData
        let customer = #""account":"\#(person.account)\#(100_000 + number)","name":"\#(person.name) 王秀英""#
        let fields = #"""
            "debtor":{\#(customer)},"creditor":{"participant":\#(creditor),\#(customer)},
            "authorisedBy":"\#(isAuthorised ? "creditor" : "nobody")"
            """#
        let payment = order("payments", from: debtor, to: creditor, amount: amount, fields)
        // An impatient sender tries another gateway before the first one has responded.
        async let twin = number % 7 == 0 ? submit(payment, at: number + 1) : nil
        let outcome = try await submit(payment, at: number)
        timings[number].end = Clocks.monotonic()
        if let outcome { timings[number].cause = outcome.blamesBank ? .bankTimeout : nil }
        _ = try await twin
        if outcome == .accepted, number % 11 == 0 {
            let fields = #""original":"\#(payment.id)","originalAmount":"\#(amount)""#
            try await submit(order("refunds", from: creditor, to: debtor, amount: amount / 2, fields), at: number + 1)
        }
        // This sender has lost the response.
        guard number % 4 == 0 else { return }
        try await Task.sleep(for: .seconds(1))
        try await submit(payment, at: number / 4)
    }

    func nextID(of debtor: ParticipantID) -> String {
        dayCount += 1
        return "\(debtor)-\(debtor)-\(day.compactText)-order-\(dayCount)"
    }

    private func order(
        _ resource: String, from debtor: ParticipantID, to creditor: ParticipantID, amount: UInt64, _ fields: String
    ) -> Order {
        let id = nextID(of: debtor)
        let body = #"{"amount":"\#(amount)","currency":"CNY","text":"Invoice \#(dayCount)",\#(fields)}"#
        observed.payments[id] = .init(debtor: debtor, creditor: creditor, amount: amount)
        orders.append(Order(sender: debtor, day: day, id: id, path: "/v1/\(resource)/\(id)", body: body))
        return orders[orders.count - 1]
    }

    /// Sends an order until it has a final outcome. Returns `nil` after an error.
    @discardableResult
    func submit(_ order: Order, at gateway: Int) async throws -> Outcome? {
        if inFlight < Self.mostInFlight { inFlight += 1 } else { await withCheckedContinuation { waiting.append($0) } }
        defer { if waiting.isEmpty { inFlight -= 1 } else { waiting.removeFirst().resume() } }
        try Task.checkCancellation()
        if order.day < openedDay { observed.retriesAcrossDays += 1 }
        return try await put(order.path, order.body, as: order.sender, at: gateway)
    }

    /// Notes the outcome that the response has.
    private func put(_ path: String, _ body: String, as bank: ParticipantID, at gateway: Int) async throws -> Outcome? {
        let request = HTTPRequest(.PUT, path, headers: ["Content-Type": "application/json"], body: body)
        guard let payment: Payment = try await call(request, as: bank, at: gateway) else { return nil }
        observed.payments[payment.id]?.outcomes.append(.init(payment.outcome, window: payment.window))
        let outcome = Self.outcomes.first { $0.name == payment.outcome }
        if outcome == nil { observed.errors.append("\(payment.id) was rejected with \(payment.outcome)") }
        return outcome
    }

    // MARK: - Events

    private func follow(_ bank: ParticipantID) async throws {
        struct Page: Decodable {
            let events: [Event]
            let next: String
        }
        try await withThrowingDiscardingTaskGroup { group in
            var after = ""
            for gateway in 0... {
                let request = HTTPRequest(.GET, "/v1/events?wait=1\(after)")
                guard let page: Page = try await call(request, as: bank, at: gateway) else { return }
                after = "&after=\(page.next)"
                for event in page.events {
                    if let booking = event.booking(of: bank) {
                        observed.events.insert(booking)
                    } else if event.type == "authorisationRequest", bank == Self.responding {
                        group.addTask { try await self.respond(to: event.payment, at: gateway + 1) }
                    }
                }
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }

    /// A request may come twice, and gets the same response.
    private func respond(to payment: Payment, at gateway: Int) async throws {
        // Delays the response, so that some payments are reserved whenever a fault begins.
        try await Task.sleep(for: .milliseconds(200))
        let isDeclined = payment.amount?.hasSuffix("5") == true
        let body = isDeclined ? #"{"approved":false,"reason":"accountBlocked"}"# : #"{"approved":true}"#
        _ = try await put("/v1/payments/\(payment.id)/authorisation", body, as: Self.responding, at: gateway)
    }

    // MARK: - Requests

    /// Tries the gateways in turn, until one responds with 200. Notes an error and returns `nil` if none will.
    func call<Reply: Decodable>(_ request: HTTPRequest, as bank: ParticipantID, at first: Int) async throws -> Reply? {
        let gateways = clients[bank] ?? []
        let start = ContinuousClock.now
        for number in first... {
            let response = await send(request, to: gateways, preferring: number)
            if let response, response.status == .ok, let reply = try? JSON.decode(Reply.self, from: response.bytes) {
                return reply
            }
            // A sender keeps a payment of the next business day until that day opens.
            let isEarly: Bool = response?.status.code == 422 && response?.text.contains("is not open yet") == true
            guard isEarly || [nil, 202, 429, 503].contains(response?.status.code),
                !Standstills.hasPassed(.seconds(Run.timeout), since: start)
            else {
                let got = response.map { "\($0.status.code) \($0.text.shortened(to: 200))" } ?? "no response"
                observed.errors.append("\(request.head.method) \(request.path) got \(got)")
                break
            }
            if request.head.method == .PUT { observed.retries += 1 }
            try await Task.sleep(for: .milliseconds(100))
        }
        return nil
    }

    /// Sends a request once. Like a load balancer, it avoids a gateway that hangs.
    private func send(_ request: HTTPRequest, to gateways: [HTTPClient], preferring first: Int) async -> HTTPResponse? {
        let start = ContinuousClock.now
        let inTurn = gateways.indices.map { (first + $0) % gateways.count }
        let usable = inTurn.filter { avoidedUntil[$0] ?? start <= start }
        let chosen = usable.first ?? inTurn[0]
        if avoidedUntil[chosen] != nil { avoidedUntil[chosen] = start + Self.avoidance }
        let timeout = expectsPauses && usable.count > 1 ? Self.patience : .seconds(15)
        let response = try? await gateways[chosen].send(request, timeout: timeout)
        let wasSilent = expectsPauses && response == nil && .now >= start + Self.patience
        avoidedUntil[chosen] = wasSilent ? .now + Self.avoidance : nil
        return response
    }

    /// The supervisor restarts a gateway that has crashed. Only its new process id shows that.
    private func watchProcesses() async throws {
        while true {
            pids.formUnion(try workspace.supervision()?.children.filter { $0.child.gateway != nil }.map(\.pid) ?? [])
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
