import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanProducts
import SuanpanText

/// The acquirer's side of QR payments. Only the cluster knows a bill and its state, so any gateway takes any step.
struct Bills: GatewayPart {
    let context: GatewayContext
    let submitter: Submitter
    let notices: Notices

    /// `PUT /v1/bills/{id}`
    func registerBill(_ call: Call) async throws -> HTTPResponse {
        let path = try BillPath(call)
        let order = try call.body(BillOrder.self)
        let currency = try await path.client.position(of: path.acquirer).currency
        guard currency == order.currency.number else {
            throw Problem(pointer: "#/currency", "participant \(path.acquirer) is paid in \(Money.letters(currency))")
        }
        let bill = try await refusing(at: "#/merchant") {
            try await path.client.registerBill(
                path.name, at: path.acquirer, on: path.day, merchant: order.merchant, amount: order.amount,
                currency: order.currency, lifetime: order.lifetime)
        }
        var view = try await BillView(bill, named: path.name, path.client.state(of: bill))
        view.code = try await text(of: MerchantCode(of: bill, named: path.name))
        return HTTPResponse(json: view)
    }

    /// `GET /v1/bills/{id}`
    func showBill(_ call: Call) async throws -> HTTPResponse {
        let path = try BillPath(call)
        let wait = try call.wait(default: 0)
        let bill = try await path.bill()
        let state = try await path.client.state(of: bill, waiting: wait)
        var view = BillView(bill, named: path.name, state)
        // The code needs the directory, and a till must learn a final state without it.
        if state == .open { view.code = try await text(of: MerchantCode(of: bill, named: path.name)) }
        return HTTPResponse(json: view)
    }

    /// `PUT /v1/bills/{id}/closure`
    func closeBill(_ call: Call) async throws -> HTTPResponse {
        let path = try BillPath(call)
        let wait = try call.wait()
        let bill = try await path.bill()
        let state = try await path.client.close(bill, waiting: wait)
        return HTTPResponse(json: BillView(bill, named: path.name, state), status: state.isFinal ? .ok : .accepted)
    }

    /// `PUT /v1/bills/{id}/payer-code`
    func sendPayerCode(_ call: Call) async throws -> HTTPResponse {
        struct Scan: RequestBody {
            let code: PayerCode?

            init(_ fields: inout Fields) { code = fields.payerCode("payerCode") }
        }
        let path = try BillPath(call)
        guard let scanned = try call.body(Scan.self).code else {
            throw Problem(pointer: "#/payerCode", "this field is required")
        }
        let bill = try await path.bill()
        let state = try await path.client.state(of: bill)
        let response = HTTPResponse(json: BillView(bill, named: path.name, state))
        if state.isFinal { return response }

        let wallet = try await refusing(at: "#/payerCode") { try await reader.wallet(of: scanned) }
        let code = try MerchantCode(of: bill, named: path.name)
        let billCode = try await text(of: code)
        var order = NoticeOrder(.payerCode, to: wallet, amount: bill.terms.amount, currency: code.currency)
        order.content.payerCode = scanned.text
        order.content.code = billCode
        // The id follows from the notice's text, so the wallet gets one notice however often the till repeats this.
        let reference = "code-" + Digest(of: Array((billCode + scanned.text).utf8)).description.prefix(31)
        let id = PaymentID(debtor: path.acquirer, instructing: path.acquirer, day: path.day, reference: reference)!
        switch try await notices.send(notice: order.submission(id, key: key), wait: .seconds(10)).status {
        case .sent: return response
        case .rejected: throw Problem(pointer: "#/payerCode", "wallet \(wallet) cannot be asked: close the bill")
        case .pending, .unknown: throw ClientError.outcomeUnknown(.noReply("the notice is not confirmed"))
        }
    }

    /// `GET /v1/bills/{id}/code.svg`
    func billCode(_ call: Call) async throws -> String {
        let path = try BillPath(call)
        return try await text(of: MerchantCode(of: path.bill(), named: path.name))
    }

    /// `GET /v1/merchants/{merchant}/code`
    func staticCode(_ call: Call) async throws -> String {
        let number = try call.merchantID()
        guard let shop = try await reader.merchant(number), call.parties.contains(shop.acquirer),
            let currency = try await CurrencyCode(
                number: call.member(shop.acquirer).client.position(of: shop.acquirer).currency)
        else { throw Problem(.notFound, "you have no merchant \(number)") }
        return try Self.text(of: MerchantCode(merchant: shop.id, currency: currency), for: shop)
    }

    private func text(of code: MerchantCode) async throws -> String {
        guard let shop = try await reader.merchant(code.merchant) else {
            throw Problem(.notFound, "the directory has no merchant \(code.merchant)")
        }
        return try Self.text(of: code, for: shop)
    }

    @inline(never)
    private static func text(of code: MerchantCode, for shop: Merchant) throws -> String {
        do { return try code.text(for: shop) } catch { throw Problem(.invalid, "\(error)") }
    }

    /// Marks each credit of this party that names a bill.
    ///
    /// - Parameter end: after it the remaining credits stay `undecided`. A bill's state depends on the shards of its
    ///   payers, and one that is down must not stop the acquirer's events.
    func matchingBills(_ views: [PaymentView], for party: ParticipantID, until end: ContinuousClock.Instant) async
        -> [PaymentView]
    {
        let bills = views.map { $0.status == .accepted && $0.record.creditor == party ? $0.record.bill : nil }
        guard bills.contains(where: { $0 != nil }) else { return views }
        let own = Set(bills.compactMap { $0 }.filter { $0.debtor == party })
        let states = await members[party]?.client.states(ofBills: own, at: context.clock(), until: end) ?? [:]
        return zip(views, bills).map { view, bill in
            // An FX provider's credit names the bill that its destination leg pays.
            guard let bill, bill.debtor == party || view.record.order == nil else { return view }
            let mustRefund = bill.debtor == party ? states[bill]?.mustRefund(view.record.id) : true
            var view = view
            view.billMatch = mustRefund.map { $0 ? .refundDue : .paid } ?? .undecided
            return view
        }
    }
}

extension SuanpanClient {
    /// The states that can be read in time.
    fileprivate func states(ofBills ids: Set<TransactionID>, at now: WallTime, until end: ContinuousClock.Instant) async
        -> [TransactionID: BillState]
    {
        guard !ids.isEmpty, .now < end else { return [:] }
        return await withTaskGroup(of: (id: TransactionID, state: BillState?)?.self) { group in
            for id in ids { group.addTask { (id, try? await self.state(ofBill: id, at: now)) } }
            group.addTask {
                try? await Task.sleep(until: end)
                return nil
            }
            var states: [TransactionID: BillState] = [:]
            for _ in ids {
                guard let found = await group.next() ?? nil else { break }
                states[found.id] = found.state
            }
            group.cancelAll()
            return states
        }
    }

    /// A bill that does not exist can still be registered until its day closes.
    private func state(ofBill id: TransactionID, at now: WallTime) async throws -> BillState {
        let isOver = now > topology.calendar.closingTime(of: id.day)
        guard let bill = try await bill(id) else { return isOver ? .closed : .open }
        return try await state(of: bill)
    }
}

/// The bill that a request's path names, if the caller is its acquirer.
private struct BillPath {
    let acquirer: ParticipantID
    let day: BusinessDay
    let name: BillName
    let client: SuanpanClient

    init(_ call: Call) throws {
        guard let id = PaymentID(call.parameters[0]), id.transaction.debtor == id.transaction.instructing,
            let name = BillName(id.reference)
        else {
            throw Problem(
                parameter: "id",
                "give ACQUIRER-ACQUIRER-YYYYMMDD-NAME. The name has \(BillName.form), because a QR code has no more "
                    + "room. A UUID fits if you write its 16 bytes in base64url without padding, as 22 characters")
        }
        acquirer = id.transaction.debtor
        day = id.transaction.day
        self.name = name
        client = try call.member(acquirer).client
    }

    func bill() async throws -> Bill {
        guard let bill = try await client.bill(name.id(at: acquirer, on: day)), bill.terms.reference == name.check
        else { throw Problem(.notFound, "you have registered no bill with this id") }
        return bill
    }
}

extension HTTPResponse {
    /// The QR code of a text, as SVG.
    init(picturing text: String) throws {
        guard let code = QRCode(text) else { throw Problem(.invalid, "the text is too long for a QR code") }
        self.init(code.svg, type: "image/svg+xml")
    }
}
