import Glibc
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFaults
import SuanpanText

/// The files that a scenario may name. A scenario is passed around, so these must lie beside it.
package struct ScenarioFolder {
    private let find: (_ name: String) throws -> InputFile?

    /// - Parameter files: the texts by their names.
    package init(files: [String: String] = [:]) {
        find = { name in files[name].map { InputFile(path: name, bytes: Array($0.utf8)) } }
    }

    /// The folder of a scenario's file. A link must not lead out of it.
    init(of scenario: String) {
        let folder: String = scenario.lastIndex(of: "/").map { String(scenario[...$0]) } ?? ""
        find = { name in
            // A scenario from a pipe has no folder.
            guard Self.isRegular(scenario), let root = Self.resolved(folder + "."), !root.hasPrefix("/dev"),
                let path = Self.resolved(folder + name), path.hasPrefix(root == "/" ? root : root + "/"),
                Self.isRegular(path)
            else { return nil }
            return try InputFile(folder + name, limit: .table)
        }
    }

    private static func isRegular(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    private static func resolved(_ path: String) -> String? {
        guard let real = realpath(path, nil) else { return nil }
        defer { free(real) }
        return String(cString: real)
    }

    /// Reads the file that a value names.
    ///
    /// - Parameter endings: those that such a file may have. No key or other secret beside the scenario has them.
    func read<Value>(
        _ value: YAMLValue, _ key: String, endings: [String], _ read: (InputFile) throws -> Value
    ) throws(ConfigurationError) -> Value {
        let name: String = try value.text(key)
        do {
            if !name.contains("/"), !name.hasPrefix("."), endings.contains(where: name.lowercased().hasSuffix),
                let file = try find(name)
            {
                return try read(file)
            }
        } catch let error as ConfigurationError {
            throw error
        } catch {
            throw value.error("\(error)", "correct that file")
        }
        throw value.error(
            "no file '\(name.shortened(to: 60))' lies beside the scenario",
            "put a \(endings[0]) file into the scenario's own folder, and give its name without a path")
    }
}

extension Scenario {
    /// The texts of the files that `yaml` names, by their names.
    package var files: [String: String] {
        var files: [String: String] = [:]
        if let topology = cluster?.topology { files[topology.name] = topology.text }
        if let bankTable { files[bankTable.name] = bankTable.csv }
        return files
    }

    /// Throws an error if a step does not fit the cluster or the other steps any more.
    package func requirePossibleSteps() throws(Failure) {
        do { _ = try ScenarioFile.read(yaml, file: name, beside: ScenarioFolder(files: files)) } catch {
            throw .usage("'\(name)' does not fit this cluster: \(error.problem): \(error.remedy)")
        }
    }

    package var hasPossibleSteps: Bool { (try? requirePossibleSteps()) != nil }

    /// Throws an error if a new cluster has no node in the city of the payers or of a bank.
    package func requireKnownCities() throws(Failure) {
        guard let cities = cluster?.places.map(\.city) else { return }
        for name in [load.city] + (bankTable?.banks.map(\.city) ?? []) { _ = try cities.city(named: name) }
    }
}

extension [String] {
    /// Of these cities of nodes, the one with a name in any letter case.
    package func city(named name: String?) throws(Failure) -> String? {
        guard let name else { return nil }
        if let city = first(where: { $0.spells(name) }) { return city }
        throw .usage(
            "no node is in '\(name.shortened(to: 40))', so it has no distances: the cities are "
                + Set(self).sorted().joined(separator: ", "))
    }
}
