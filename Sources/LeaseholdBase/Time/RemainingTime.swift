/// Formats a duration for people, such as `850ms`, `59s`, `12m30s` or `18h`: in minutes from two minutes on, and rounded to
/// minutes from two hours on.
package func formatRemaining(_ time: Nanoseconds) -> String {
    let milliseconds = max(0, time.milliseconds)
    let seconds = milliseconds / 1_000
    if milliseconds < 10_000, milliseconds % 1_000 > 0 || milliseconds == 0 { return "\(milliseconds)ms" }
    if seconds < 120 { return "\(seconds)s" }
    if seconds < 7_200 { return "\(seconds / 60)m\(seconds % 60 == 0 ? "" : "\(seconds % 60)s")" }
    let minutes = (seconds + 30) / 60
    return "\(minutes / 60)h\(minutes % 60 == 0 ? "" : "\(minutes % 60)m")"
}
