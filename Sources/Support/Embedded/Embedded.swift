import CSuanpanEmbedded

/// The text files that are compiled into the program, so that it stays a single file: the console's page, and the
/// folders in `cluster/`. `CEmbeddedFiles/files.c` lists them.
package enum Embedded {
    /// The text of each file by its path, such as `scenarios/disk-full.yaml` or `console/console.js`.
    package static let files: [String: String] = {
        var count = 0
        let all = UnsafeBufferPointer(start: suanpan_files(&count), count: count)
        return Dictionary(uniqueKeysWithValues: all.map { (String(cString: $0.path), String(cString: $0.text)) })
    }()

    /// The text of a file that the program itself names. For a path from the user, look in `files`.
    package static func text(_ path: String) -> String {
        guard let text = files[path] else { preconditionFailure("\(path) is missing in CEmbeddedFiles/files.c") }
        return text
    }

    /// The files of a folder, sorted by name. A name has its extension.
    package static func folder(_ folder: String) -> [(name: String, text: String)] {
        files.filter { $0.key.hasPrefix("\(folder)/") }.sorted { $0.key < $1.key }
            .map { (String($0.key.dropFirst(folder.count + 1)), $0.value) }
    }
}
