// Without `LocalizedError`, an error's `localizedDescription` has only the name of its type and a number. The errors of
// the sans-IO modules conform here, because those modules must not import Foundation.

import FoundationEssentials
import SuanpanClearingModel
import SuanpanWire

extension ClientError: LocalizedError {
    /// The same text as ``description``.
    public var errorDescription: String? { description }
}

extension DirectoryError: LocalizedError {
    public var errorDescription: String? { message }
}

extension FrameError: LocalizedError {
    public var errorDescription: String? { description }
}

extension PlacementError: LocalizedError {
    public var errorDescription: String? { description }
}

extension ProfileError: LocalizedError {
    public var errorDescription: String? { message }
}

extension RecordError: LocalizedError {
    public var errorDescription: String? {
        switch self {
        case .notSupported: "this version does not support the record's kind, or one of its flags or fields"
        case .malformed: "the record contradicts itself"
        }
    }
}

extension RefusalCode: LocalizedError {
    public var errorDescription: String? { "refused: \(reason)" }
}

extension TooManyParticipants: LocalizedError {
    public var errorDescription: String? { description }
}

extension VersionError: LocalizedError {
    public var errorDescription: String? { description }
}

extension WireError: LocalizedError {
    public var errorDescription: String? { description }
}
