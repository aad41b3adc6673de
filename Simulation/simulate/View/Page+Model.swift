extension Page {
    /// The layout: lanes, rows, kinds of messages, and the visible time.
    static let model = #"""
        const gutter = 118, axis = 24, faultRow = 15;
        const classes = [
          { name: "votes", test: /vote|timeout now/, color: ["#a16207", "#facc15"], most: 500, isShown: true },
          { name: "appends", test: /append/, color: ["#1d4ed8", "#6ea8fe"], most: 250 },
          { name: "acknowledgements", test: /accepted|rejected/, color: ["#6d28d9", "#b197fc"], most: 250 },
          { name: "requests", test: /request/i, color: ["#15803d", "#4ade80"], most: 300 },
          { name: "answers", test: /response|push|granted/, color: ["#0f766e", "#2dd4bf"], most: 300 },
          { name: "heartbeats", test: /heartbeat/, color: ["#64748b", "#94a3b8"], most: 150 },
          { name: "others", test: /./, color: ["#8b7355", "#c4a882"], most: 150 },
        ];
        // The dots on a lane, in the order of their sources.
        const noteKinds = [
          { name: "request or answer", color: () => css("--quiet") },
          { name: "log message", color: () => css("--amber"), isShown: true },
          { name: "disk", color: () => "#7c3aed" },
        ];
        // Routine events would hide the point of a run. But they may explain a violation.
        for (const kind of [...classes, ...noteKinds]) kind.isShown ??= run.violationAt !== undefined;

        // Red means a violation, so no other color comes near it.
        const termHues = [250, 200, 220, 285, 185], nameHues = [150, 225, 85, 280, 190, 45];
        const groupColors = { packets: "#92702a", partitions: "#4338ca", crashes: "#57606a", pauses: "#ca8a04",
          disks: "#7c3aed", clocks: "#0891b2", clients: "#65a30d", others: "#57606a" };
        const dark = () => document.documentElement.dataset.theme === "dark";
        const css = name => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
        const termColor = (term, alpha) =>
          `hsla(${termHues[term % termHues.length]}, ${dark() ? 60 : 58}%, ${dark() ? 58 : 44}%, ${alpha ?? 1})`;
        const nameColor = (name, alpha) =>
          `hsla(${nameHues[name % nameHues.length]}, 50%, ${dark() ? 52 : 46}%, ${alpha ?? 1})`;
        const word = index => index < 0 ? "" : run.words[index];

        // Messages by kind, in the order of sending.
        const wordClass = run.words.map(text => classes.findIndex(c => c.test.test(text)));
        let slowest = 0;
        for (const c of classes) c.messages = [];
        for (const message of run.messages) {
          const c = wordClass[message[4]];
          classes[c < 0 ? classes.length - 1 : c].messages.push(message);
          if (message[3] > 0) slowest = Math.max(slowest, message[3] - message[2]);
        }

        // The contents of each lane in order of time.
        const lanes = run.lanes.map((label, place) => ({
          label, place, isNode: place < run.nodes, up: [], down: [], paused: [], roles: [], commits: [], holdings: [],
          refusedWrites: [], notes: [], faults: [], rows: [], top: 0, height: 0, middle: 0,
        }));
        for (const row of run.up) lanes[row[0]].up.push(row);
        for (const row of run.paused) lanes[row[0]].paused.push(row);
        for (const row of run.roles) lanes[row[0]].roles.push(row);
        for (const row of run.commits) lanes[row[0]].commits.push(row);
        for (const row of run.refusedWrites) lanes[row[0]].refusedWrites.push(row);
        for (const row of run.notes) lanes[row[0]].notes.push(row);
        for (const row of run.holdings) {
          const lane = lanes[row[0]];
          lane.holdings.push(row);
          if (!lane.rows.includes(row[1])) lane.rows.push(row[1]);
        }
        for (const lane of lanes) {
          lane.rows.sort((a, b) => run.names[a] < run.names[b] ? -1 : 1);
          let last = 0, why = "not started yet";
          for (const [, from, to, reason] of lane.up) {
            if (from > last) lane.down.push([lane.place, last, from, why]);
            last = to;
            why = word(reason) || "ended";
          }
          if (last < run.end) lane.down.push([lane.place, last, run.end, why]);
        }
        // Faults in as few rows as possible, and as strips over the affected lanes.
        const faultEnds = [];
        const faults = run.faults.map(([number, from, to, text, group, ...struck]) => {
          let row = faultEnds.findIndex(end => end <= from);
          if (row < 0) row = faultEnds.length;
          faultEnds[row] = Math.max(to, from + 1);
          // A fault of a plan is "#7 KIND at 1 ms for 2 ms: DETAILS", and one of a scenario is "KIND (SENTENCE)".
          const summary = word(text).replace(/^#\d+ (\w+) at \d+ ms for \d+ ms: /, "$1 ");
          const label = run.story ? summary.replace(/^\S+ \((.*)\)$/, "$1") : summary;
          const fault = { number, from, to, text: word(text), label, kind: summary.split(" ")[0],
            color: groupColors[run.groups[group]] || "#57606a", row };
          for (const place of struck) lanes[place].faults.push(fault);
          return fault;
        });
        const faultRows = faultEnds.length;

        // Vertical positions.
        const faultsTop = axis;
        let height = faultsTop + faultRows * faultRow + 6;
        for (const lane of lanes) {
          lane.top = height;
          lane.height = lane.isNode ? 56 : 24 + Math.max(1, lane.rows.length) * 13;
          lane.middle = lane.top + (lane.isNode ? 26 : 13);
          height += lane.height;
        }
        const rowTop = (lane, name) => lane.top + 22 + lane.rows.indexOf(name) * 13;

        // The targets of N and P.
        const moments = [];
        for (const [, from, , role] of run.roles) if (/leader/i.test(run.roleNames[role])) moments.push(from);
        for (const row of run.up) { moments.push(row[1]); if (row[2] < run.end) moments.push(row[2]); }
        for (const fault of faults) moments.push(fault.from);
        for (const row of run.overlaps) moments.push(row[1]);
        moments.sort((a, b) => a - b);

        // The visible time in microseconds.
        const view = { from: 0, to: run.end, name: -1, marked: null, width: 1000, height };
        const span = () => view.to - view.from;
        const x = time => gutter + (time - view.from) / span() * (view.width - gutter);
        const timeAt = place => view.from + (place - gutter) / (view.width - gutter) * span();

        /// The first index at which a column is at least `value`.
        function firstAt(list, column, value) {
          let low = 0, high = list.length;
          while (low < high) {
            const middle = (low + high) >> 1;
            if (list[middle][column] < value) low = middle + 1; else high = middle;
          }
          return low;
        }

        function timeText(time, step) {
          const decimals = step >= 1e6 ? 0 : step >= 1e5 ? 1 : step >= 1e4 ? 2 : step >= 1e3 ? 3 : step >= 100 ? 4
            : step >= 10 ? 5 : 6;
          return (time / 1e6).toFixed(decimals) + " s";
        }
        function lengthText(time) {
          if (time >= 1e6) return (time / 1e6).toFixed(3) + " s";
          return time >= 1e3 ? (time / 1e3).toFixed(3) + " ms" : time + " \u00b5s";
        }
        """#
}
