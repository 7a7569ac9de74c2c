import Testing

struct PublicErrorTests {
    @Test func everyPublicErrorOfTheLibraryIsLocalized() throws {
        let files = try ["ClearingModel", "Wire", "TLS", "ClientCore", "SuanpanClient"].flatMap(SourceFile.all(of:))
        let code = files.flatMap(\.lines).map(\.text).joined(separator: "\n")
        let errors = code.captures(#"public (?:enum|struct|final class) (\w+):[^{]*\bError\b"#)
        #expect(errors.contains("ClientError"))
        let missing = Set(errors).subtracting(code.captures(#"extension (?:\w+\.)*(\w+): LocalizedError"#))
        #expect(missing == [], "add these to LocalizedErrors.swift")
    }
}
