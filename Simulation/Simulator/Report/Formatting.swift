package import LeaseholdBase

/// Formats nanoseconds as seconds with six decimals, for example `8.714447 s`.
package func seconds(_ nanoseconds: UInt64) -> String {
    let micros = String(nanoseconds / 1_000 % 1_000_000)
    return "\(nanoseconds / 1_000_000_000).\(String(repeating: "0", count: 6 - micros.count))\(micros) s"
}

/// Formats a duration as seconds.
package func seconds(_ length: Nanoseconds) -> String {
    (length.rawValue < 0 ? "-" : "") + seconds(length.rawValue.magnitude)
}

/// Formats a clock reading as seconds.
func seconds(_ instant: some ClockInstant) -> String { seconds(instant.rawValue) }
