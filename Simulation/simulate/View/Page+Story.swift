extension Page {
    /// The story of a scenario, beside the picture.
    static let story = #"""
        function element(tag, text, className = "") {
          return Object.assign(document.createElement(tag), { textContent: text, className });
        }

        /// A line marks its moment in the picture while the pointer or the focus is on it. A click zooms in.
        function storyLine(line) {
          const button = element("button", ""), at = line.at * 1000;
          button.append(element("span", timeText(at, 1e5), "quiet"),
            element("span", line.text, line.isFault ? "fault" : ""));
          const mark = time => () => { view.marked = time; draw(); };
          for (const name of ["pointerenter", "focus"]) button.addEventListener(name, mark(at));
          for (const name of ["pointerleave", "blur"]) button.addEventListener(name, mark(null));
          button.addEventListener("click", () => {
            show(at - 2e6, at + 2e6);
            // In a narrow window, the story is below the picture.
            main.scrollIntoView({ block: "nearest" });
          });
          const item = element("li", "");
          item.append(button);
          return item;
        }

        function showStory(story) {
          const panel = document.getElementById("story"), list = element("ol", "");
          for (const line of story.lines) list.append(storyLine(line));
          panel.append(element("p", story.about), list, ...story.conclusion.map(text => element("p", text)));
          panel.hidden = false;
        }

        function drawMarkedMoment() {
          if (view.marked === null) return;
          pen.fillStyle = colors.text;
          pen.fillRect(x(view.marked) - .75, axis, 1.5, height - axis);
        }
        """#
}
