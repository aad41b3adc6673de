internal import LeaseholdBase

package struct SettingChange: Hashable, Sendable {
    /// The number of the setting; see ``SettingKey``.
    package var key: UInt16
    /// The value. Durations are in nanoseconds.
    package var value: UInt64

    package init(_ key: SettingKey, _ value: UInt64) {
        self.key = key.rawValue
        self.value = value
    }

    /// A setting that this build may not know.
    package init(key: UInt16, value: UInt64) {
        self.key = key
        self.value = value
    }
}

/// A list of ``SettingChange`` read in place.
package struct SettingChangesView: ~Escapable {
    private let items: RawSpan
    private static var itemBytes: Int { 10 }

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        items = try reader.slice(Int(try reader.uint16()) * Self.itemBytes)
    }

    var count: Int { items.byteCount / Self.itemBytes }

    subscript(position: Int) -> SettingChange {
        let offset = position * Self.itemBytes
        return SettingChange(
            key: UInt16(items[offset]) | UInt16(items[offset + 1]) << 8, value: items.word(at: offset + 2))
    }

    /// The highest level that the changes name. Zero if they name none.
    package var highestLevel: UInt64 {
        var level: UInt64 = 0
        for position in 0..<count where self[position].key == SettingKey.level.rawValue {
            level = max(level, self[position].value)
        }
        return level
    }

    /// Returns the settings after the changes, without checking ranges. Returns nil if they would lower the level.
    ///
    /// Throws if a change names a setting or level that this build does not know.
    package func applied(to settings: Settings, knownLevel: UInt64) throws(UnsupportedCommandError) -> Settings? {
        var (changed, mayChange) = (settings, true)
        for position in 0..<count {
            let value = self[position].value
            guard let key = SettingKey(rawValue: self[position].key) else {
                throw UnsupportedCommandError(known: knownLevel)
            }
            if key == .level {
                guard value <= knownLevel else { throw UnsupportedCommandError(level: value, known: knownLevel) }
                if value < settings.level { mayChange = false }
            }
            changed[key] = value
        }
        return mayChange ? changed : nil
    }

    func validationError(under settings: Settings, knownLevel: UInt64) -> LeaseError? {
        guard count <= Limits.settingsPerCommand else { return .malformed }
        do {
            return try applied(to: settings, knownLevel: knownLevel)?.areValid == true
                ? nil : .settingInvalid
        } catch { return .notSupported }
    }
}

/// Layout: count 2, then for each setting: key 2, value 8.
extension [SettingChange] {
    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(clamping: count))
        for change in prefix(Int(UInt16.max)) {
            bytes.append(uint16: change.key)
            bytes.append(uint64: change.value)
        }
    }
}
