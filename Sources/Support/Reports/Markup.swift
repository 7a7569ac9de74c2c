import SuanpanText

/// A piece of HTML or SVG. The literal is markup. Whatever is put into it is text, and is escaped:
///
///     let cell: Markup = "<td title='\(comment)'>\(name)</td>"
///
/// So a text from outside never becomes a tag or an attribute. Attributes need quotes.
package struct Markup: ExpressibleByStringInterpolation, Sendable {
    package private(set) var html: String

    package init(stringLiteral literal: String) { html = literal }
    package init(stringInterpolation: StringInterpolation) { html = stringInterpolation.html }

    /// In bytes.
    package var size: Int { html.utf8.count }

    package static func += (a: inout Markup, b: Markup) { a.html += b.html }

    package struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var html = ""

        package init(literalCapacity: Int, interpolationCount: Int) {}

        package mutating func appendLiteral(_ literal: String) { html += literal }
        package mutating func appendInterpolation(_ part: Markup) { html += part.html }
        package mutating func appendInterpolation(_ parts: [Markup]) { for part in parts { html += part.html } }
        package mutating func appendInterpolation(_ text: String) { html += Markup.escaped(text) }
        package mutating func appendInterpolation(_ number: Int) { html += String(number) }
        /// A position or a length in a drawing, with at most two decimals.
        package mutating func appendInterpolation(_ number: Double) {
            html += (number.isFinite ? number : 0).rounded(places: 2).plain
        }
    }

    private static func escaped(_ text: String) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": escaped += "&amp;"
            case "<": escaped += "&lt;"
            case ">": escaped += "&gt;"
            case "\"": escaped += "&quot;"
            case "'": escaped += "&#39;"
            case "\n": escaped += "\n"
            // HTML forbids most control characters. Logs may have them.
            case _ where scalar.value < 0x20 || (0x7F...0x9F).contains(scalar.value): escaped += " "
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
