import CConsolePage
import Reports

/// The files that a browser loads first. They hold no data, so everybody may have them.
package enum ConsolePage {
    package static let html = Array(String(cString: suanpan_console_html()).utf8)
    /// The console has the colours and charts of the reports. Its own rules stand below the class `console`.
    package static let css = Array("\(Page.style.html)\n\(String(cString: suanpan_console_css()))".utf8)
    package static let script = Array(String(cString: suanpan_console_js()).utf8)
}
