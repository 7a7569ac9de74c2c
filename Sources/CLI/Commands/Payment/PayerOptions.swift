import ArgumentParser
import SuanpanCommandSupport
import SuanpanWorkload

/// How the payers of a load resume after a failed payment.
struct PayerOptions: ParsableArguments {
    @Option(
        help: .advanced(
            """
            The share of payers who resume after a failure: SHARE, SHARE:GUIDANCE or SHARE:GUIDANCE:TIME, as in \
            0.5:fund:2s. TIME is how long they need. Repeat the option for more kinds of guidance. 0 = everybody gives \
            up (default: 0.3 to 0.7, after 2 to 8 s). Their next payments are a part of --rate.
            """))
    var resume: [String] = []

    func behaviour() throws(Failure) -> PayerBehaviour {
        var behaviour = PayerBehaviour.usual
        for text in resume { try Self.change(&behaviour, text) }
        return behaviour
    }

    private static func change(_ behaviour: inout PayerBehaviour, _ text: String) throws(Failure) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        let indices = behaviour.repairs.indices.filter { index in
            parts.count == 1 || behaviour.repairs[index].guidance.rawValue == parts[1]
        }
        let seconds = parts.count == 3 ? LoadPlan.seconds(parts[2]) : nil
        guard parts.count <= 3, let share = Double(parts[0]), (0...1).contains(share), !indices.isEmpty,
            parts.count < 3 || seconds != nil
        else {
            let names = behaviour.repairs.map(\.guidance.rawValue).joined(separator: ", ")
            throw Failure.usage(
                "--resume '\(text)': give a share from 0 to 1, as in 0.5, 0.5:fund or 0.5:fund:2s. "
                    + "The kinds of guidance are \(names)")
        }
        for index in indices {
            behaviour.repairs[index].share = share
            if let seconds { behaviour.repairs[index].seconds = seconds }
        }
    }
}
