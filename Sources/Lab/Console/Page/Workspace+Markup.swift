import SuanpanCommandSupport
import SuanpanReports
import SuanpanWorkspace

extension Workspace {
    /// A text that may end with a command. People can copy the command as it stands: it names the workspace.
    func markup(_ text: String) -> Markup {
        let words = words(text).map { word -> Markup in
            guard word.hasPrefix("suanpan ") else { return "\(word) " }
            let end = word.hasSuffix(";") ? ";" : ""
            return "<code>\(String(word.dropLast(end.count)))</code>\(end) "
        }
        return "\(words)"
    }
}

extension Error {
    /// The message for the page. Its suggested commands name the console's workspace.
    var shown: String { "\(self)".naming(workspace: Terminal.workspace) }
}
