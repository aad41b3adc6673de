import CViewerPage

/// Fills in `CViewerPage/viewer.html`, which shows a run. The result needs no other files and no network.
package enum Page {
    /// The complete HTML text.
    package static func text(_ timeline: Timeline) -> String {
        // The data must not contain a closing script tag. JSON allows escaped slashes.
        let data = JSONText.line(timeline).replacing("</", with: "<\\/")
        let title = escaped("\(timeline.title) - \(timeline.verdict)")
        // The title comes first in the page, so a placeholder in the data stays text.
        return String(cString: viewer_page)
            .replacing("{{run}}", with: data, maxReplacements: 1)
            .replacing("{{title}}", with: title, maxReplacements: 1)
    }

    private static func escaped(_ text: String) -> String {
        text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
    }
}
