import Text
import Workload

/// The conditions of a benchmark run.
package struct Manifest: Hashable, Sendable {
    package var commit: String
    package var fileSystem: FileSystem
    package var directory: String
    package var seconds: Double
    package var seed: UInt64
    package var mix: LoadMix
    package var nodes: Int
    package var shards: Int
    package var participants: Int
    /// Seconds since 1970.
    package var time: UInt64

    package init(
        commit: String, fileSystem: FileSystem, directory: String, seconds: Double, seed: UInt64, mix: LoadMix,
        nodes: Int, shards: Int, participants: Int, time: UInt64
    ) {
        self.commit = commit
        self.fileSystem = fileSystem
        self.directory = directory
        self.seconds = seconds
        self.seed = seed
        self.mix = mix
        self.nodes = nodes
        self.shards = shards
        self.participants = participants
        self.time = time
    }

    var fields: JSONObject {
        let disk: JSONObject = ["type": fileSystem.type, "device": fileSystem.device, "options": fileSystem.options]
        return [
            "commit": commit, "time": time, "kernel": Host.kernel, "cpu": Host.processorName,
            "cores": Host.processors, "memoryBytes": Host.memoryBytes, "fileSystem": disk,
            "tls": "1.3, both sides authenticated",
            "fsync": "fdatasync on a quorum before every acknowledgement", "nodes": nodes, "shards": shards,
            "replicas": 3, "participants": participants, "seed": seed, "mix": mix.rawValue, "seconds": seconds,
            "generatorOnSameCores": true,
        ]
    }

    package var text: String {
        """
        \(commit), \(Host.processorName), \(Host.description)
        \(nodes) nodes, \(shards) shards, 3 replicas, \(participants) participants, mix \(mix.rawValue), seed \(seed); \
        TLS 1.3, fdatasync before every acknowledgement
        data on \(fileSystem.type) (\(fileSystem.device)), \(directory); nodes and load share the cores
        """
    }
}
