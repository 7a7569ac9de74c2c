/// A message that a bank has sent. All that reads it throws `MessageError`.
package struct InboundMessage: Sendable {
    package enum Content: Sendable {
        case transfers([CreditTransfer])
        case returns([PaymentReturn])
        /// The transactions of a pacs.002 or a pacs.028.
        case statuses([StatusEnquiry])
        /// The transactions of a camt.056 or a camt.029.
        case recalls([RecallStep])

        /// The number of transactions.
        package var count: Int {
            switch self {
            case .transfers(let all): all.count
            case .returns(let all): all.count
            case .statuses(let all): all.count
            case .recalls(let all): all.count
            }
        }
    }

    package static let maximumTransactions = 1_000

    /// The message definition, taken from the XML namespace: `pacs.008.001.08`.
    package let definition: String
    private let body: XMLElement
    private let header: XMLElement?

    package var hasHeader: Bool { header != nil }
    /// The id that a refusal refers to, if there is one.
    package var id: String? {
        let ids: [XMLElement?] = [body["GrpHdr"]?["MsgId"], body["Assgnmt"]?["Id"], header?["BizMsgIdr"]]
        return ids.compactMap { $0?.text }.first { !$0.isEmpty }
    }

    /// Finds the message and its header, in any envelope. Some networks leave out `Document`.
    ///
    /// - Parameter charset: the encoding that the transport states.
    package init(_ bytes: [UInt8], charset: String? = nil) throws {
        var bodies = [XMLElement]()
        var headers = [XMLElement]()
        func search(_ element: XMLElement, in outer: String) {
            let namespace = element.namespace ?? outer
            if element.name == "AppHdr" {
                // An envelope may have its own element for the header's fields.
                let inner = element.children.first?.namespace ?? namespace
                headers.append(
                    element.in(inner).with(children: element.children.map { $0.namespace == inner ? $0.in(nil) : $0 }))
            } else if namespace.hasPrefix(MessageType.namespacePrefix), element.name != "Document",
                !namespace.hasPrefix(MessageType.namespacePrefix + "nvlp")
            {
                bodies.append(element.in(namespace))
            } else {
                for child in element.children { search(child, in: namespace) }
            }
        }
        search(try XMLElement(reading: bytes, charset: charset), in: "")
        guard let body = bodies.first, let namespace = body.namespace else {
            throw MessageError(.invalidFormat, "no message has a namespace such as \(MessageType.inbound[0].namespace)")
        }
        guard bodies.count == 1, headers.count <= 1 else {
            throw MessageError(.invalidFormat, "send one message and at most one header in a request")
        }
        self.body = body
        header = headers.first
        definition = String(namespace.dropFirst(MessageType.namespacePrefix.count))
    }

    /// Reads all transactions. One mistake refuses all of them.
    package func content(schemas: Schemas? = nil) throws -> Content {
        guard let type = MessageType.readable[definition] else {
            let supported = MessageType.readable.keys.sorted().joined(separator: ", ")
            throw MessageError(.notSupported, "\(definition.prefix(15)) is not supported: send one of \(supported)")
        }
        guard body.name == type.body else { throw MessageError(.invalidFormat, "a \(type.name) is a \(type.body)") }
        try check(header, schemas)
        try schemas?.validate(XMLElement("Document", [body.in(nil)]).in(MessageType.namespacePrefix + definition))

        let message = Field(element: body, path: body.name)
        if type == .recall || type == .resolution { return .recalls(try RecallStep.all(in: message, of: type)) }
        let group = try message.required("GrpHdr")
        let id = try group.required("MsgId").text()
        var fields = try message.all(type.transaction)
        // A status may be about a whole message.
        let originals = try message.all(type == .statusReport ? "OrgnlGrpInfAndSts" : "OrgnlGrpInf")
        // Each transaction reads these again, and gets a copy of some of their fields.
        for shared in [group] + originals { try shared.requireSmall() }
        let isAboutGroups = fields.isEmpty && (type == .statusReport || type == .statusRequest)
        if isAboutGroups { fields = originals }
        guard (1...Self.maximumTransactions).contains(fields.count) else {
            throw message.error(.invalidCount, "give 1 to \(Self.maximumTransactions) of \(type.transaction)")
        }
        func original(of field: Field) -> Field? { isAboutGroups ? field : originals.count == 1 ? originals[0] : nil }
        switch type {
        case .creditTransfer:
            let transfers = try fields.map { try CreditTransfer(Self.complete($0, of: type, from: group)) }
            try Self.check(group, total: "TtlIntrBkSttlmAmt", transfers.map(\.amount))
            return .transfers(transfers)
        case .paymentReturn:
            let returns = try fields.enumerated().map { index, field in
                try PaymentReturn(
                    Self.complete(field, of: type, from: group), group: original(of: field), position: "\(id)/\(index)")
            }
            try Self.check(group, total: "TtlRtrdIntrBkSttlmAmt", returns.map(\.amount))
            return .returns(returns)
        default:
            return .statuses(try fields.map { try StatusEnquiry($0, of: type, group: original(of: $0), header: group) })
        }
    }

    /// The certificate says who has sent a message. So of the header, only the message's type is used.
    private func check(_ header: XMLElement?, _ schemas: Schemas?) throws {
        guard let header else { return }
        guard MessageType.headers.contains(where: { header.namespace == MessageType.namespacePrefix + $0 }) else {
            throw MessageError(.notSupported, "this header is not supported: send \(MessageType.headers[0])")
        }
        try schemas?.validate(header)
        guard ["", definition].contains(header["MsgDefIdr"]?.text ?? "") else {
            throw MessageError(.invalidContent, "the message is a \(definition)", at: "AppHdr/MsgDefIdr")
        }
    }

    /// The transaction with what its group says about it. So it is the same in whichever message it is retried.
    private static func complete(_ field: Field, of type: MessageType, from group: Field) throws -> Field {
        let known = type.fields
        for child in field.element.children where child.namespace != nil || known[child.name] == nil {
            throw field.error(.invalidFormat, "a \(type.name) has no field \(child.name.prefix(35)) here")
        }
        let inherited = try ["PmtTpInf", "IntrBkSttlmDt", "InstgAgt", "InstdAgt"].map { name -> XMLElement? in
            guard let shared = try group.optional(name)?.element else { return nil }
            guard let own = field.element[name] else { return shared }
            guard own == shared || name == "PmtTpInf" else {
                throw field.error(.invalidContent, "\(name) contradicts the group header")
            }
            return nil
        }
        return Field(element: type.transaction(field.element.children, setting: inherited), path: field.path)
    }

    private static func check(_ group: Field, total name: String, _ amounts: [Amount]) throws {
        let count = try group.required("NbOfTxs")
        guard try Int(count.text(limit: 15)) == amounts.count else {
            throw count.error(.invalidCount, "the number of transactions is \(amounts.count)")
        }
        if let sum = try group.optional("CtrlSum"), try !sum.isSum(of: amounts) {
            throw sum.error(.invalidControlSum, "this is not the sum of the transactions")
        }
        guard let total = try group.optional(name) else { return }
        let currency = try total.amount().currency
        guard amounts.allSatisfy({ $0.currency == currency }), try total.isSum(of: amounts) else {
            throw total.error(.invalidControlSum, "this is not the sum of the transactions, or not their currency")
        }
    }
}

extension Field {
    /// For an element that each transaction of a message reads again.
    func requireSmall() throws {
        if element.weight > 8_192 { throw error(.tooLarge, "this element has at most 8 KiB") }
    }
}

extension XMLElement {
    /// About the length of its text in a document.
    fileprivate var weight: Int {
        let texts = [name, namespace ?? "", text] + attributes.flatMap { [$0.name, $0.namespace ?? "", $0.value] }
        return texts.reduce(0) { $0 + $1.utf8.count + 4 } + children.reduce(0) { $0 + $1.weight }
    }
}
