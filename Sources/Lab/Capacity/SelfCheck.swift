import SuanpanText

/// Compares the predictions of model and curve with the trials that neither was made from.
package struct SelfCheck: Codable, Hashable, Sendable {
    package struct Figure: Codable, Hashable, Sendable {
        package let predicted: Double
        package let measured: Double

        /// Relative to the measured value: 0.1 = the prediction was 10% too high.
        package var error: Double { predicted == measured ? 0 : predicted / max(measured, 1e-9) - 1 }
    }

    package struct Run: Codable, Hashable, Sendable {
        package let name: String
        package let rate: Double
        /// The cores of the busiest node, and of the busiest event loop.
        package let cores: Figure
        package let loop: Figure
        /// The bytes per payment of all logs, and of all links between nodes.
        package let logBytes: Figure
        package let peerBytes: Figure

        var figures: [(name: String, figure: Figure)] {
            [("CPU", cores), ("thread", loop), ("log", logBytes), ("network", peerBytes)]
        }
    }

    /// A trial near the predicted capacity, with its repetition.
    package struct Probe: Codable, Hashable, Sendable {
        /// The rate, as a multiple of the predicted capacity.
        package let factor: Double
        package let hasPassed: Bool

        /// The least error of the predicted capacity that this trial proves.
        var error: Double { hasPassed == (factor < 1) ? 0 : abs(1 / factor - 1) }
    }

    /// The TPS that twice as many nodes carry within the SLO of the run, each under the same CPU limit.
    package struct Scaling: Codable, Hashable, Sendable {
        package let loss: Trial.Loss
        package let capacity: Figure
        /// Whether something else than the nodes has ended the measurement.
        package let isLowerBound: Bool
    }

    /// With a larger error, the model is not trusted beyond the measured rates.
    static let tolerance = 0.5
    /// The capacity is tried at so many times the prediction, and at the inverse of that.
    static let probeFactor = 1.25

    package let runs: [Run]
    package let probes: [Probe]
    package let scalings: [Scaling]

    package init(_ record: PlanRecord, _ model: CostModel) {
        runs = record.trials.filter { [.otherRate, .hotShard, .moreNodes].contains($0.purpose) }.map { trial in
            let predicted = trial.nodes.map(model.use)
            let measured = trial.nodes.map(\.use)
            func busiest(_ part: (NodeUse) -> Double) -> Figure {
                Figure(predicted: predicted.map(part).max() ?? 0, measured: measured.map(part).max() ?? 0)
            }
            func perPayment(_ part: (NodeUse) -> Double) -> Figure {
                let rate = max(trial.served, 1)
                return Figure(
                    predicted: predicted.map(part).reduce(0, +) / rate, measured: measured.map(part).reduce(0, +) / rate
                )
            }
            return Run(
                name: trial.name, rate: trial.rate, cores: busiest(\.cores), loop: busiest(\.loop),
                logBytes: perPayment(\.logBytes), peerBytes: perPayment(\.peerBytes))
        }
        let curve = record.fittedCurve(record.loss)
        let tried = record.trials.filter { [.belowCapacity, .aboveCapacity].contains($0.purpose) }
        probes = Dictionary(grouping: tried, by: \.rate).sorted { $0.key < $1.key }.compactMap { rate, trials in
            curve.capacity.map { Probe(factor: rate / $0, hasPassed: trials.contains(where: curve.slo.isMet)) }
        }
        let measured = record.curve(record.loss)
        let node = NodeCapacity(record, measured, model, extrapolates: true)
        scalings = Trial.Loss.allCases.compactMap { loss in
            let scaled = record.curve(loss, of: .scaling)
            guard measured.best != nil, let best = scaled.best,
                let share = best.nodes.map({ node.share(for: $0.work, isFull: false) }).max()
            else { return nil }
            let capacity = Figure(predicted: best.rate / share, measured: best.rate)
            return Scaling(loss: loss, capacity: capacity, isLowerBound: scaled.isLowerBound)
        }
    }

    /// The largest error, without its sign, and the prediction that had it.
    package var worst: (error: Double, subject: String) {
        let ofRuns = runs.flatMap { run in run.figures.map { (abs($0.figure.error), "\($0.name) (\(run.name))") } }
        // A prediction of too little capacity only makes the advice cautious.
        let ofScalings = scalings.filter { !$0.isLowerBound }.map { ($0.capacity.error, "capacity of more nodes") }
        return (ofRuns + ofScalings + probes.map { ($0.error, "capacity") }).max { $0.0 < $1.0 } ?? (0, "")
    }

    var hasPassed: Bool { worst.error <= Self.tolerance }

    /// The error that widens the advice. Even if both probes end as predicted, the capacity is no more exact.
    var margin: Double { max(worst.error, 1 - 1 / Self.probeFactor) }

    /// A table whose cells have the predicted value, the measured one, and the error.
    var table: (header: [String], rows: [[String]]) {
        func cell(_ figure: Figure, places: Int) -> String {
            let values = [figure.predicted, figure.measured].map {
                places == 0 ? "\(Int($0.rounded()))" : "\(Fixed($0, places))"
            }
            let percent = Int((figure.error * 100).rounded())
            return "\(values[0]) / \(values[1]) \(percent < 0 ? "" : "+")\(percent)%"
        }
        let rows = [
            ["busiest node, cores"] + runs.map { cell($0.cores, places: 2) },
            ["its thread"] + runs.map { cell($0.loop, places: 2) },
            ["logs, B a payment"] + runs.map { cell($0.logBytes, places: 0) },
            ["network, B a payment"] + runs.map { cell($0.peerBytes, places: 0) },
        ]
        return (["predicted / measured"] + runs.map(\.name), rows)
    }
}
