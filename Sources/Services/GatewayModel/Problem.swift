import SuanpanText

/// Why a request has failed, as problem details of RFC 9457. It never contains a name or an account number.
///
/// The request has decided nothing. An earlier one with the same id may have.
package struct Problem: Error, Sendable, CustomStringConvertible {
    package enum Code: String, Sendable, CaseIterable {
        case malformed, forbidden, notFound, methodNotAllowed, idConflict, referenceCollision, expired, tooLarge
        case invalid, tooManyRequests, headersTooLarge, unavailable, windowNotClosed, possibleDuplicate
        case billPaid, billClaimed, billClosed, codeUsed, priceNotQuoted, originalUnverified, agreementEnded

        /// The HTTP status, and what all problems of this type have in common.
        package var row: (status: Int, title: String) {
            switch self {
            case .malformed: (400, "The request cannot be read")
            case .forbidden: (403, "The caller may not do this")
            case .notFound: (404, "Not found")
            case .methodNotAllowed: (405, "The method is not allowed")
            case .idConflict: (409, "Another payment has this id")
            case .referenceCollision: (409, "Another reference has the same sequence")
            case .windowNotClosed: (409, "The window is not closed yet")
            case .possibleDuplicate: (409, "The payments may have been made before")
            case .originalUnverified: (409, "The original of the refund cannot be verified")
            case .billPaid: (409, "The bill is paid")
            case .billClaimed: (409, "Another payment has claimed the bill")
            case .billClosed: (409, "The bill is closed")
            case .codeUsed: (409, "The payer's code belongs to another payment")
            case .agreementEnded: (409, "The agreement has ended")
            case .expired: (410, "No longer kept")
            case .tooLarge: (413, "The request is too large")
            case .invalid: (422, "The request has invalid fields")
            case .priceNotQuoted: (422, "The price is no valid quote")
            case .tooManyRequests: (429, "The caller has reached a limit")
            case .headersTooLarge: (431, "The headers are too large")
            case .unavailable: (503, "The service is unavailable")
            }
        }
    }

    /// One wrong part of a request.
    package struct Field: Hashable, Sendable, Encodable {
        /// In the body, by RFC 6901: `#/creditor/account`.
        package var pointer: String?
        /// The name of the wrong parameter in the path or the query.
        package var parameter: String?
        /// In a CSV file, from 1. The column counts characters; `field` is the name in the header.
        package var line, column: Int?
        package var field: String?
        package var detail: String

        package init(_ error: FileError) {
            line = error.line
            column = error.column
            field = error.field
            detail = error.reason
        }

        package init(pointer: String? = nil, parameter: String? = nil, detail: String) {
            self.pointer = pointer
            self.parameter = parameter
            self.detail = detail
        }
    }

    package var code: Code
    /// What has happened, and what to do.
    package var detail: String
    package var errors: [Field]
    /// With `idConflict`: the other payment.
    package var payment: PaymentView? { payments.first }
    /// An array keeps the payment out of line, so that each submission need not have room for one.
    private let payments: [PaymentView]
    /// After a gap in the events: the cursor with which to continue.
    package var next: String?

    package init(_ code: Code, _ detail: String, errors: [Field] = [], payment: PaymentView? = nil) {
        self.code = code
        self.detail = detail
        self.errors = errors
        payments = payment.map { [$0] } ?? []
    }

    /// A wrong field of the body.
    package init(_ code: Code = .invalid, pointer: String, _ detail: String) {
        self.init(code, "\(pointer): \(detail)", errors: [Field(pointer: pointer, detail: detail)])
    }

    /// A wrong part of the path or the query.
    package init(_ code: Code = .malformed, parameter: String, _ detail: String) {
        self.init(code, "\(parameter): \(detail)", errors: [Field(parameter: parameter, detail: detail)])
    }

    /// The mistakes of a CSV file.
    package init(_ code: Code, _ detail: String, in errors: [FileError]) {
        self.init(code, detail, errors: errors.map(Field.init))
    }

    package var status: Int { code.row.status }
    package var description: String { detail }
}

extension Problem: JSONWritable {
    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("code", code.rawValue)
            json.field("detail", detail)
            if !errors.isEmpty { json.field("errors", encoding: errors) }
            json.field("next", next)
            json.field("payment", payment)
            json.field("status", status)
            json.field("title", code.row.title)
            json.field("type", "urn:suanpan:problem:\(code.rawValue)")
        }
    }
}
