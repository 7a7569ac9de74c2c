import Reports

extension PaymentTrace {
    package var markup: Markup {
        let next: Markup = advice.map { "<p>\($0)</p>\n" } ?? ""
        let rows: [Markup] = facts.map { "<tr><td class='soft'>\($0.name)</td><td>\($0.text)</td></tr>\n" }
        return "<p class='lead'>\(mark.around(headline))</p>\n\(next)<table>\n\(rows)</table>\n"
    }
}
