import Mustache
import SuanpanText

extension Embedded {
    /// Escapes a value for use between double quotes. JSON and YAML have the same escapes.
    private struct Quoted: MustacheContentType {
        func escapeText(_ text: String) -> String {
            String(JSON.text(text).unicodeScalars.dropFirst().dropLast())
        }
    }

    /// Fills in an embedded Mustache template.
    ///
    /// A template is valid YAML or JSON as it is, so that linters can read it:
    /// - Tags are written `<%name%>`, because Prometheus and Grafana use `{{ }}` themselves.
    /// - A tag that has a line of its own, such as the start of a section, is a comment: `# <%#nodes%>`.
    /// - A text from outside must stand between double quotes. `<%&name%>` is not escaped.
    package static func render(_ path: String, _ values: [String: Any]) -> String {
        MustacheContentTypes.register(Quoted(), named: "QUOTED")
        let source = text(path).replacing(#/# (<%[#/^!][^%]*%>\n)/#) { $0.1 }
        do {
            return try MustacheTemplate(string: "{{%CONTENT_TYPE:QUOTED}}\n{{=<% %>=}}\n" + source).render(values)
        } catch {
            preconditionFailure("\(path) is no template: \(error)")
        }
    }
}
