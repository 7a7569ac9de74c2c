import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanScenarios
import Testing

/// Single faults in JSON, as a page in the browser sends them.
struct FaultJSONTests {
    private static let faults: [(String, Fault)] = [
        (#"{"kill":"3"}"#, .kill(.node(NodeID(3)))),
        (#"{"kill": 3}"#, .kill(.node(NodeID(3)))),
        (#"{"pause":["3","4"]}"#, .pause(.list([NodeID(3), NodeID(4)]))),
        (#"{"power-off":"city:Shenzhen"}"#, .powerOff(.city("Shenzhen"))),
        (
            #"{"partition":{"from":"1","to":"2"}}"#,
            .partition(.between(.node(NodeID(1)), .node(NodeID(2)), isOneWay: false))
        ),
        (#"{"partition":{"clients":"all"}}"#, .partition(.clients(.all))),
        // Whatever the traffic on the links.
        (#"{"slow":{"node":"2","delay":"200s"}}"#, .slow(.around(.node(NodeID(2))), .init(delayMilliseconds: 200_000))),
        (#"{"disk":{"node":"4","full":true}}"#, .disk(.node(NodeID(4)), .full)),
        (#"{"disk":{"node":"4","stall":"1s"}}"#, .disk(.node(NodeID(4)), .stall)),
        (#"{"clock":{"node":"2","behind":"500ms"}}"#, .clock(.node(NodeID(2)), milliseconds: -500)),
        (#"{"add-node":{"city":"Wuhan","count":2}}"#, .addNode(cities: ["Wuhan", "Wuhan"], rebalance: true)),
        (#"{"decommission":"3"}"#, .decommission(.node(NodeID(3)))),
        (#"{"rebalance":"all"}"#, .rebalance),
    ]

    @Test(arguments: faults)
    func aFault(json: String, fault: Fault) throws {
        #expect(try Fault(json: json) == fault)
    }

    @Test func theConsoleCannotRunAProgram() {
        let json = #"{"restart":{"node":"1","program":"/bin/sh"}}"#
        let error = #expect(throws: ConfigurationError.self) { try Fault(json: json) }
        #expect(error?.problem == "only a scenario can name a program")
    }

    @Test(arguments: [
        ("", "no fault is given", #"{"kill": "3"}"#),
        ("{}", "no fault is given", #"{"kill": "3"}"#),
        (#"["kill"]"#, "no fault is given", #"{"kill": "3"}"#),
        (#"{"kill": "3""#, "did not find expected", "mend"),
        (#"{"command": {"node": "1", "run": "a", "undo": "b"}}"#, "only a scenario has", "yourself"),
        (#"{"kil": "3"}"#, "no fault 'kil'", "'kill'"),
        (#"{"kill": "everybody"}"#, "'everybody' is no target", "node numbers (3 or 3,4), all, random, city:NAME"),
        (#"{"kill": "3", "pause": "4"}"#, "'pause' is a second fault", "line of its own"),
        (#"{"kill": "3", "for": "2s"}"#, "no fault 'for'", "fault"),
        (#"{"partition": {"node": "3", "to": "4"}}"#, "not clear which links", "'from' and 'to'"),
    ])
    func aWrongFault(json: String, problem: String, remedy: String) throws {
        let error = try #require(throws: ConfigurationError.self) { try Fault(json: json) }
        #expect(error.problem.contains(problem) && error.remedy.contains(remedy), "\(error)")
    }
}
