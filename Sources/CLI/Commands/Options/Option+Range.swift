import ArgumentParser

typealias OptionBound = ExpressibleByArgument & Comparable & Sendable

/// Options whose value must be in a range, as in `@Option(in: 1...64, help: "…") var nodes = 3`.
extension Option {
    init(
        wrappedValue: Value, name: NameSpecification = .long, in range: ClosedRange<Value>, help: ArgumentHelp
    ) where Value: OptionBound {
        var help = help
        help.abstract += " (default: \(wrappedValue.defaultValueDescription))"
        self.init(wrappedValue: wrappedValue, name: name, help: help, transform: { try range.value($0) })
    }

    init<Bound: OptionBound>(
        name: NameSpecification = .long, in range: ClosedRange<Bound>, help: ArgumentHelp
    ) where Value == Bound? {
        self.init(name: name, help: help, transform: { try range.value($0) })
    }

    init(
        name: NameSpecification = .long, in range: ClosedRange<Value>, help: ArgumentHelp
    ) where Value: OptionBound {
        self.init(name: name, help: help, transform: { try range.value($0) })
    }
}

extension ClosedRange where Bound: OptionBound {
    fileprivate func value(_ argument: String) throws -> Bound {
        guard let value = Bound(argument: argument), contains(value) else {
            throw ValidationError("give \(lowerBound.defaultValueDescription) to \(upperBound.defaultValueDescription)")
        }
        return value
    }
}
