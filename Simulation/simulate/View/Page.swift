/// The HTML page that shows a run. It needs no other files and no network.
package enum Page {
    /// The complete HTML text.
    package static func text(_ timeline: Timeline) -> String {
        // The data must not contain a closing script tag. JSON allows escaped slashes.
        let data = JSONText.line(timeline).replacing("</", with: "<\\/")
        let title = "\(timeline.title) - \(timeline.verdict)"
        return """
            <!doctype html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>\(escaped(title))</title>
            <style>
            \(style)
            </style>
            </head>
            \(body)
            <script>
            "use strict";
            const run = \(data);
            \(model)
            \(drawing)
            \(bars)
            \(hovering)
            \(story)
            \(interaction)
            </script>
            </html>

            """
    }

    private static func escaped(_ text: String) -> String {
        text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
    }
}
