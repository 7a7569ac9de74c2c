import Embedded
import Reports

/// The files that a browser loads first. They hold no data, so everybody may have them.
package enum ConsolePage {
    package static let html = Array(Embedded.text("console/console.html").utf8)
    /// The console has the colours and charts of the reports. Its own rules stand below the class `console`.
    package static let css = Array("\(Page.style.html)\n\(Embedded.text("console/console.css"))".utf8)
    package static let script = Array(Embedded.text("console/console.js").utf8)
}
