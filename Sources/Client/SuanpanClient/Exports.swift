// A program needs only `import SuanpanClient`.

@_exported import ClearingModel

@_exported import struct Client.FeedCursor
@_exported import struct Wire.FeedFilter
@_exported import struct Wire.FeedLine
@_exported import struct Wire.PositionReply
@_exported import struct Wire.PositionRow
@_exported import struct Wire.Refusal
