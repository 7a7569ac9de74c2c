import SuanpanReports
import SuanpanSupervisor

/// The red bar: the injected faults, and the buttons that heal them. Empty if there are none.
struct FaultBar {
    let faults: [ActiveFault]
    let isReadOnly: Bool

    var markup: Markup {
        guard !faults.isEmpty else { return "" }
        let rows = faults.map { fault -> Markup in
            let button: Markup = "<button data-heal='\(fault.number)' aria-label='Heal: \(fault.text)'>Heal</button>"
            return "<li data-key='fault \(fault.number)'>\(fault.text) \(isReadOnly ? "" : button)</li>\n"
        }
        let all: Markup = isReadOnly ? "" : "<button data-heal='all'>Heal all</button>\n"
        return "<ul>\n\(rows)</ul>\n\(all)"
    }
}
