/// A report in one HTML file. It needs no script, and loads nothing: neither from the network nor from other files.
///
/// The body is HTML with these classes: `plot` has room for the names of charts at the left, `lead` is the conclusion,
/// `soft` is less important, and `good`, `bad`, `doubt` colour a word. `Page+Style.swift` has them all.
package struct Page {
    private let title: String
    private let body: Markup

    package init(title: String, body: Markup) {
        self.title = title
        self.body = body
    }

    /// A heading, a note that says how to read the charts, and the charts.
    package static func plot(_ heading: String, note: String, _ charts: [Markup]) -> Markup {
        let lines: [Markup] = charts.map { "\($0)\n" }
        return "<h2>\(heading)</h2>\n<p class='soft'>\(note)</p>\n<div class='plot'>\n\(lines)</div>\n"
    }

    /// A paragraph for each text.
    package static func paragraphs(_ texts: some Sequence<String>, look: String = "") -> [Markup] {
        texts.map { "<p class='\(look)'>\($0)</p>\n" }
    }

    /// - Parameter header: the names of the columns; empty = none.
    package static func table(_ header: [String], _ rows: [[Markup]]) -> Markup {
        func line(_ cells: [Markup]) -> Markup { cells.isEmpty ? "" : "<tr>\(cells)</tr>\n" }
        let lines = rows.map { row in line(row.map { "<td>\($0)</td>" }) }
        return "<table>\n\(line(header.map { "<th>\($0)</th>" }))\(lines)</table>\n"
    }

    package var html: String {
        let page: Markup = """
            <!doctype html>
            <html lang='en'>
            <head>
            <meta charset='utf-8'>
            <meta name='viewport' content='width=device-width'>
            <meta http-equiv='Content-Security-Policy' content="default-src 'none'; style-src 'unsafe-inline'">
            <title>\(title)</title>
            <style>
            \(Self.style)
            </style>
            </head>
            <body>
            \(body)
            </body>
            </html>

            """
        return page.html
    }
}
