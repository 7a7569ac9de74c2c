import SuanpanFaults
import SuanpanScenarios
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import Testing

/// The HTTPS load in the verdict on the service.
struct GatewayServiceTests {
    /// A run of 40 s, as read from its file. Its faults last from 5 s to 20 s. Ten payments a second go over HTTPS,
    /// and those that are due in `stopped` wait for its end.
    private func run(
        _ faults: [Fault], gateways: Int = 1, stopped: Range<Double> = 5..<20, cause: Availability.Cause? = nil,
        _ change: (inout Scenario) -> Void = { _ in }
    ) throws -> RunRecord {
        var run = EvaluationSample.run()
        run.tenths[run.tenths.count - 1].end = 40
        for (number, fault) in zip(1..., faults) {
            var record = EvaluationSample.fault(number, fault.kind)
            (record.end, record.caughtUp) = (20, 20)
            run.faults.append(record)
            run.scenario.steps.append(.init(number, .at(5), fault, seconds: 15))
        }
        run.scenario.gateways = .init()
        run.scenario.gateways?.count = gateways
        run.scenario.gateways?.rate = 10
        change(&run.scenario)
        run.add(
            (0..<400).map { Double($0) / 10 }.map { due in
                guard stopped.contains(due) else { return GatewayWait(due: due, end: due + 0.01, cause: nil) }
                return GatewayWait(due: due, end: cause == nil ? stopped.upperBound : due + 0.01, cause: cause)
            })
        return try JSON.decode(RunRecord.self, from: JSON.text(run).utf8)
    }

    private func reasons(_ run: RunRecord) -> [String] { Evaluation(run).reasons.filter { $0.contains("HTTPS") } }

    @Test(arguments: [Fault.gateway(1), .pauseGateway(1), .kill(.node(1))], [0, 20_000])
    func anOutageIsInEveryOutput(fault: Fault, rate: Int) throws {
        let run = try run([fault]) { ($0.load.rate, $0.limits[fault.kind]) = (RateCurve(rate), .init(outage: 1)) }
        let evaluation = Evaluation(run)
        var junit = JUnit()
        junit.add(evaluation, named: "run")
        let json = JSON.text(evaluation.result(in: "RUN"))
        #expect(evaluation.service == .failed)
        #expect(json.contains(/"longestOutageMs" ?: ?15000/) && json.contains(/"availability" ?: ?0.875/))
        for output in [evaluation.text(in: "RUN"), json, junit.xml, ReportPage.html(run, evaluation)] {
            #expect(output.contains("1 stopped HTTPS for 15.000 s; the limit is 1.000 s") && output.contains("87.5%"))
            #expect(!output.contains("65535"))
        }
    }

    @Test func theLossOfAllGatewaysIsExcusedWhileItLasts() throws {
        let both = try run([.gateway(1), .pauseGateway(2)], gateways: 2)
        let remark = "availability 87.5% over HTTPS is excused by the loss of all gateways; at other times it was 100%"
        #expect(Evaluation(both).service == .valid && reasons(both) == [remark])
        let late = reasons(try run([.gateway(1)], stopped: 5..<26))
        #expect(late.first == "fault 1 stopped HTTPS for 6.000 s without excuse; the limit is 5.000 s")
    }

    @Test func writtenLimitsExcuseNothing() throws {
        let found = reasons(try run([.gateway(1)]) { ($0.leastAvailability, $0.longestP99) = (99, 1) })
        #expect(
            found == [
                "availability 87.5% (50 without an outcome) over HTTPS; the limit is 99%",
                "p99 14.700 s over HTTPS; the limit is 1.000 s",
            ])
    }

    @Test func theOtherGatewayMustTakeOver() throws {
        let served = Evaluation(try run([.gateway(1)], gateways: 2, stopped: 5..<5.1))
        #expect(served.service == .valid && served.longestOutage == nil)
        #expect(Evaluation(try run([.gateway(1)], gateways: 2)).service == .failed)
    }

    @Test func quickRejectionsThatBlameABankAreNoService() throws {
        let run = try run([], stopped: 30..<40, cause: .bankTimeout)
        #expect(run.availability.share == 0.75 && run.outages.map(\.begin) == [30] && !run.outages[0].isOver)
    }

    @Test func aBacklogInTheBaselineIsInconclusive() throws {
        #expect(Evaluation(try run([.gateway(1)], stopped: 1..<20)).service == .inconclusive)
    }

    @Test func aRecordWithoutTheseFiguresSaysSo() {
        let text = Evaluation(EvaluationSample.run([EvaluationSample.fault(1, .gateway)])).text(in: "RUN")
        #expect(text.contains("the service over HTTPS is not judged"))
    }
}
