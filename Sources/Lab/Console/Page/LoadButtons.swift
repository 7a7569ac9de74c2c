import SuanpanReports
import SuanpanWorkload

/// The buttons that start and stop a load, and send one payment.
struct LoadButtons {
    static let rates = [100, 1_000, 10_000, 80_000]

    /// The load that runs; `nil` = none.
    let running: LoadPlan.Step?

    /// A load that somebody forgets must not fill the disks. So it ends after ten minutes, or 2.4 million payments.
    static func plan(rate: Int) -> LoadPlan? {
        rates.contains(rate) ? .rate(Double(rate), seconds: min(600, 2_400_000 / Double(rate))) : nil
    }

    var markup: Markup {
        let pay: Markup = "<button data-key='pay' data-pay class='main'>Send one payment</button>\n"
        if let running {
            return
                "\(pay)<span>Load of \(running.text)</span> <button data-key='stop' data-load='stop'>Stop</button>\n"
        }
        let buttons = Self.rates.map { rate -> Markup in
            let title = Self.plan(rate: rate)?.steps[0].text ?? ""
            return "<button data-load='\(rate)' title='\(title)'>\(Readable.whole(Double(rate)))</button>"
        }
        return
            "\(pay)<span class='label'>Start a load of</span> <span class='rates'>\(buttons)</span> <span>TPS</span>\n"
    }
}

extension LoadPlan.Step {
    var text: String { "\(Readable.whole(rate ?? 0)) TPS for \(Readable.seconds(seconds))" }
}
