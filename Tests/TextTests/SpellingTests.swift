import SuanpanText
import Testing

struct SpellingTests {
    private static let commands = ["up", "status", "kill", "restart", "participants"]

    @Test(arguments: [
        // A letter is missing, extra or wrong, or two stand in the wrong order.
        ("staus", "status"), ("statuss", "status"), ("stadus", "status"), ("sattus", "status"), ("pu", "up"),
        ("participant", "participants"), ("partcipnts", "participants"), ("Kill", "kill"), ("kill", "kill"),
    ])
    func aMistakeIsUnderstood(typed: String, meant: String) {
        #expect(Spelling(typed).closest(of: Self.commands) { $0 } == meant)
    }

    @Test(arguments: ["", "ls", "start", "killall", "position"])
    func anotherWordIsNot(typed: String) {
        #expect(Spelling(typed).closest(of: Self.commands) { $0 } == nil)
    }

    @Test func theMostSimilarIsChosenThenTheFirst() {
        #expect(Spelling("cart").closest(of: ["card", "cart"]) { $0 } == "cart")
        #expect(Spelling("carx").closest(of: ["card", "cart"]) { $0 } == "card")
        #expect(Spelling("card").closest(of: [String]()) { $0 } == nil)
    }
}
