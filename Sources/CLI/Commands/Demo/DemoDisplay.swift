import SuanpanCommandSupport
import SuanpanText
import Synchronization

/// Shows the demo: on a terminal as one screen that changes, elsewhere as the findings of each step.
///
/// It neither hides the cursor nor changes a mode of the terminal. So nothing has to be restored, however it ends.
final class DemoDisplay: Sendable {
    /// `nil` = closed.
    private let screen: Mutex<DemoScreen?>
    private let isLive = Terminal.canRedraw

    init(title: String) {
        screen = Mutex(DemoScreen(title: title))
        // The screen would overwrite what the terminal shows, so that scrolls away first.
        Terminal.out(isLive ? String(repeating: "\n", count: max(Terminal.size.rows - 1, 1)) : title)
        guard isLive else { return }
        // Each drawing asks for the terminal's size anew.
        Task { while draw(), (try? await Task.sleep(for: .milliseconds(200))) != nil {} }
    }

    func update(_ change: (inout DemoScreen) -> Void) { screen.withLock { if $0 != nil { change(&$0!) } } }

    func begin(_ step: DemoScreen.Step, _ text: String) { update { $0.steps[step] = ["\(text) …"] } }

    func end(_ step: DemoScreen.Step, _ findings: [String]) {
        update { screen in
            screen.steps[step] = findings
            if !isLive { Terminal.out(screen.lines(of: step).joined(separator: "\n")) }
        }
    }

    func note(_ text: String) { if isLive { update { $0.notes.append(text) } } else { Terminal.out(text) } }

    /// Replaces the screen with the summary. Later calls do nothing.
    func close(with notes: [String] = []) {
        notes.forEach(note)
        screen.withLock { screen in
            if isLive, let screen { show(screen.summary(columns: Terminal.size.columns - 1)) }
            screen = nil
        }
    }

    /// Returns whether the display is still open.
    private func draw() -> Bool {
        screen.withLock { screen in
            guard let screen else { return false }
            // The cursor rests in the last row, and `redraw` would clear a character in the last column.
            let size = Terminal.size
            show(screen.live(columns: size.columns - 1, rows: size.rows - 1))
            return true
        }
    }

    private func show(_ lines: [String]) {
        let colours: [String: Colour] = [
            "down": .red, "power": .red, "cut": .red, "invalid": .red, "syncing": .yellow, "only": .yellow,
            "behind": .yellow,
        ]
        let text = lines.joined(separator: "\n")
        Terminal.redraw(Terminal.hasColours ? text.coloured(colours) : text)
    }
}
