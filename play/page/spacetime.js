"use strict";
// The space-time diagram: a line for each server, time from left to right, and an arrow for each
// message. The cursor stays in place and the picture moves under it, so only what is visible is drawn.
(() => {
  const cursor = () => (play.embedded ? 0.93 : 0.62); // where it is; a lesson looks back at what has happened
  const mostEvents = 6000; // with more, only roles and faults are drawn

  // startOf returns the time at the left edge. With a critical path in focus, the picture stays and the cursor moves,
  // until it comes to an edge.
  function startOf(time, span) {
    const focus = play.path.focus();
    if (!focus || span < focus.end - focus.start) return time - span * cursor();
    return Math.min(Math.max((focus.start + focus.end - span) / 2, time - 0.99 * span), time - 0.01 * span);
  }

  // keyRowsFor returns the number of rows in the key. It is the same throughout both runs, so that the lines stay in place.
  function keyRowsFor(run, width, size) {
    const itemsOf = ({ recording }) => ["rejection", ...recording.messages].map((text) => ({ text, draw() {} }));
    return [run, ...play.state.runs].some((one) => play.keyRows(itemsOf(one), width - 4, size * 0.95).length > 1) ? 2 : 1;
  }

  const frame = (width, height, run) => {
    const lanes = run.recording.servers.length + (run.recording.clients.length ? 1 : 0);
    const hasPath = Boolean(play.path.of(run)), below = (size) => size * 1.5 + (hasPath ? play.pathDrawing.heightBelow(size) : 0);
    if (play.embedded) { // the roles are below the names, and the key has two rows
      const size = width > 500 ? 14 : 12, left = size * 5.2, top = size * 5;
      return { lanes, size, left, top, step: (height - top - below(size)) / lanes, wide: width - left };
    }
    const rows = hasPath ? Math.max(lanes + 4, width > 600 ? 9 : 12) : lanes + 3;
    const size = Math.min(Math.max(height / rows * 0.45, 10.5), 20) * play.type, left = size * (width > 600 ? 13 : 8.5);
    const keyRows = keyRowsFor(run, width, size), top = size * (1.7 + 1.3 * keyRows);
    return { keyRows, lanes, size, left, top, step: (height - top - below(size)) / lanes, wide: width - left };
  };

  play.drawSpaceTime = (pen, width, height, run, event, time, span) => {
    const { keyRows, lanes, size, left, top, step, wide } = frame(width, height, run), count = run.recording.servers.length;
    const start = startOf(time, span), end = start + span, x = (t) => left + (t - start) / span * wide;
    const y = (m) => top + (Math.min(m, lanes - 1) + 0.62) * step;
    const ink = play.colour("ink"), muted = play.colour("muted"), line = play.colour("line"), paper = play.colour("paper");
    const bottom = top + lanes * step;
    const flights = flightsBetween(run, start, end);
    if (play.embedded) {
      drawLessonKey(pen, run, flights, width, size);
    } else {
      const kinds = play.messageKinds(run.recording, [...flights, ...run.part(event)?.flights ?? []], start, end), font = size * 0.95;
      play.drawKey(pen, play.limitedKeyRows(play.messageKey(pen, run, kinds, font), width - 4, font, keyRows), width, 0, font, 4);
    }

    // Time.
    const shortest = span / Math.max(Math.min(9, wide / (size * 4.6)), 1); // so that the labels have room
    let tick = 10 ** Math.floor(Math.log10(shortest));
    for (const digit of [1, 2, 5, 10]) if (tick * digit >= shortest) { tick *= digit; break; }
    for (let i = Math.max(Math.ceil(start / tick), 0); i * tick < end; i++) {
      pen.line([[x(i * tick), top], [x(i * tick), bottom]], { stroke: line, width: 1 });
      if (x(i * tick) > left + size * 2 && x(i * tick) < width - size * 2) {
        pen.text(x(i * tick), bottom + size * 1.15, `${(i * tick / 1e6).toLocaleString("en", { maximumFractionDigits: 3 })} ms`, { fill: muted, size: size * 0.9, align: "middle" });
      }
    }

    pen.clip(left, 0, wide, height, () => {
      // Faults, with their names above the picture. Overlapping ones are not darker.
      let free = left, shaded = left;
      for (const f of run.recording.faults) {
        if (play.embedded && f.kind === "request") continue; // its arrow says the same
        const ends = Math.max(run.endOf(f), f.start);
        if (f.start > end || ends < start) continue;
        const from = Math.max(x(f.start), left), to = Math.min(x(ends), width);
        if (to > shaded || f.end <= f.start) pen.box(Math.max(from, shaded), top, Math.max(to - Math.max(from, shaded), 2), bottom - top, { fill: play.colour("bad"), alpha: 0.07 });
        shaded = Math.max(shaded, to);
        const at = Math.max(from, free), room = play.textWidth(f.label, size);
        if (at + room < width) { pen.text(at + 3, top - size * 0.6, f.label, { fill: play.colour("bad"), size }); free = at + room + size; }
      }

      // The span of a broken expectation is a bar along the bottom, because a fault often has the same span.
      for (const span of run.recording.expected ?? []) {
        if (span.start > end || span.end < start) continue;
        const from = Math.max(x(span.start), left);
        const to = Math.min(x(span.end), width);
        pen.box(from, bottom - 3, Math.max(to - from, 3), 3, { fill: play.colour("bad") });
        pen.text(from + 3, bottom - 6, span.label, { fill: play.colour("bad"), size });
      }

      // Servers, with their roles. The leader's line is thick, a server that is down has a dotted one.
      run.recording.roles.forEach((turns, m) => {
        turns.forEach((turn, i) => {
          const until = i + 1 < turns.length ? turns[i + 1].at : Infinity;
          if (turn.at > end || until < start) return;
          const from = Math.max(x(turn.at), left), to = Math.min(x(Math.min(until, run.recording.recorded || run.recording.length)), width);
          const thick = turn.role === play.role.leader ? size : turn.role === play.role.candidate ? size * 0.7 : size * 0.35;
          if (!turn.up) { pen.line([[from, y(m)], [to, y(m)]], { stroke: muted, width: 1.5, dash: [2, 5] }); return; }
          pen.box(from, y(m) - thick / 2, to - from, thick, {
            fill: play.termColour(turn.term), stroke: turn.role === play.role.follower ? muted : ink, width: turn.role === play.role.follower ? 0.75 : 1.25, dash: turn.role === play.role.candidate ? [4, 3] : [], round: 2,
          });
        });
      });
      if (lanes > count) pen.line([[left, y(count)], [width, y(count)]], { stroke: muted, width: 1 });
      drawEvents(pen, run, event, { start, end, x, y, size, ink, muted, paper });

      // The future is pale.
      pen.box(x(time) + 1, top, width - x(time), bottom - top, { fill: paper, alpha: 0.55 });
      const path = play.path.of(run);
      if (path) play.pathDrawing.draw(pen, path, { x, y, left, right: width, top, bottom, size });
      pen.line([[x(time), top - 4], [x(time), bottom + 4]], { stroke: play.colour("accent"), width: 2 });
    });

    // The roles at the cursor are beside the lines, where no arrow crosses them.
    run.recording.servers.forEach((name, m) => {
      const turns = run.recording.roles[m], turn = turns[play.countUntil(turns, time, (t) => t.at) - 1], from = size * (name.length * 0.7 + 1.2);
      pen.text(4, y(m) + size * 0.4, name, { fill: ink, size: size * 1.1, bold: true });
      if (turn && play.embedded) pen.text(4, y(m) + size * 1.5, turn.roleName, { fill: turn.up ? muted : play.colour("bad"), size, max: left - 6 });
      else if (turn) pen.text(from, y(m) + size * 0.38, [turn.roleName, width > 600 && turn.term].filter(Boolean).join(", "), { fill: turn.up ? muted : play.colour("bad"), size, bold: turn.role === play.role.leader, max: left - from - 4 });
    });
    if (lanes > count) pen.text(4, y(count) + size * 0.4, run.recording.clients.length > 1 ? "clients" : `client ${run.recording.clients[0]}`, { fill: muted, size });
  };

  function visible(run, start, end) {
    const first = run.partAt(start), last = run.partAt(end);
    if ((last - first + 1) * run.chunk > mostEvents) return [];
    const parts = [];
    for (let i = first; i <= last; i++) {
      if (run.parts[i]) parts.push(run.parts[i]);
      else if (!play.state.playing || i === first) run.load(i * run.chunk + 1).then(play.redraw, () => {});
    }
    return parts;
  }

  function flightsBetween(run, start, end) {
    const flights = new Set();
    for (const part of visible(run, start, end)) {
      for (const f of part.flights) if (f.sent <= end && !(f.end < start) && play.showsMessage(f.event)) flights.add(f);
    }
    return flights;
  }

  // drawLessonKey names the messages that are in sight, in plain words until the lesson has introduced their types.
  function drawLessonKey(pen, run, flights, width, size) {
    const named = play.messageKinds(run.recording, [...flights]).map((kind) => [kind.text, kind]);
    const types = new Map(play.shows("key") ? named : [...flights].map((f) => [play.plainWords(f.event), f]));
    const items = [...types].map(([text, kind]) => ({ text, draw: (x, y) => play.drawMessage(pen, run, kind, x, y, size * 0.38) }));
    play.drawKey(pen, play.keyRows(items, width, size).slice(0, 2), width, 0, size);
  }

  function drawEvents(pen, run, event, { start, end, x, y, size, ink, muted, paper }) {
    const parts = visible(run, start, end), flights = flightsBetween(run, start, end);
    const busy = flights.size > 700, symbols = flights.size < 250;
    for (const f of flights) {
      const a = [x(f.sent), y(f.from)], b = [x(f.end === undefined ? f.sent + play.usualDelay : f.end), y(f.to)], colour = play.message(run, f.name).colour;
      pen.line([a, b], { stroke: colour, width: busy ? 0.6 : 1.3, dash: f.lost ? [4, 3] : [] });
      // A refusal stays beside its sender. In the middle, it could lie on the line of a third server.
      const part = f.refusal ? 0.5 / Math.max(Math.abs(b[1] - a[1]) / (y(1) - y(0)), 1) : 0.5;
      if (symbols || f.refusal) play.drawMessage(pen, run, f, ...play.geometry.along(a, b, part), size * 0.27);
      if (busy) continue;
      if (f.lost) play.cross(pen, b[0], b[1], size * 0.3, { stroke: play.colour("bad"), width: 2 });
      else if (f.end !== undefined) {
        const angle = Math.atan2(b[1] - a[1], b[0] - a[0]), r = size * 0.55, wing = (turn) => [b[0] - r * Math.cos(angle + turn), b[1] - r * Math.sin(angle + turn)];
        pen.line([b, wing(0.4), wing(-0.4)], { fill: colour });
      }
    }
    if (busy) return;
    for (const part of parts) {
      for (let i = play.countUntil(part.events, start, (e) => e.t); i < part.events.length && part.events[i].t <= end; i++) {
        const e = part.events[i], at = [x(e.t), y(e.m)];
        if (e.k === "crashed" || e.k === "exited") play.cross(pen, ...at, size * 0.5, { stroke: play.colour("bad"), width: 3 });
        else if (e.k === "started") pen.line([[at[0] - size * 0.4, at[1] - size * 0.5], [at[0] + size * 0.5, at[1]], [at[0] - size * 0.4, at[1] + size * 0.5]], { fill: play.colour("good") });
        else if (e.k === "synced" && play.adds("syncs")) pen.box(at[0] - 4, at[1] - 4, 8, 8, { fill: ink });
        else if (e.k === "expired" && e.m < run.recording.servers.length && !/flush|heartbeat/.test(e.n)) pen.circle(...at, size * 0.3, { fill: paper, stroke: ink, width: 1.5 });
      }
    }
  }

  play.SpaceTime = class {
    constructor(index) {
      this.index = index;
      this.canvas = play.make("canvas", { role: "img", "aria-label": "Space-time diagram" });
      this.tip = play.make("div", { class: "tip", hidden: true });
      this.root = play.make("div", { class: "spacetime picture" }, this.canvas, this.tip);
      this.canvas.addEventListener("pointerdown", (e) => this.grab(e));
      this.canvas.addEventListener("pointermove", (e) => this.point(e));
      this.canvas.addEventListener("pointerleave", () => { this.tip.hidden = true; });
    }

    draw(state) {
      const { width, height } = play.sizeOf(this.root);
      if (!width || !height) return;
      // Most events happen at the time of the one before, and don't change the picture.
      const run = state.runs[this.index], look = [width, height, devicePixelRatio, state.time, state.span, play.path.focus(), play.type, play.introduced, play.colour("ink"), run.recording, ...run.parts];
      if (this.look && look.length === this.look.length && look.every((part, i) => part === this.look[i])) return;
      this.look = look;
      this.tip.hidden = true;
      play.drawSpaceTime(new play.CanvasPen(this.canvas, width, height), width, height, run, state.events[this.index], state.time, state.span);
    }

    timeAt(x) {
      const { left, wide } = frame(this.root.clientWidth, this.root.clientHeight, play.state.runs[this.index]);
      return startOf(play.state.time, play.state.span) + (x - left) / wide * play.state.span;
    }

    // nearest returns the event of the nearest message to a point, and its text.
    nearest(px, py) {
      const { span, time, runs } = play.state, run = runs[this.index], f = frame(this.root.clientWidth, this.root.clientHeight, run);
      const start = startOf(time, span), parts = visible(run, start, start + span);
      const x = (t) => f.left + (t - start) / span * f.wide, y = (m) => f.top + (Math.min(m, f.lanes - 1) + 0.62) * f.step;
      let best = null, far = 14;
      for (const part of parts) {
        for (const m of part.flights) {
          if (m.end === undefined || !play.showsMessage(m.event)) continue;
          const ax = x(m.sent), ay = y(m.from), dx = x(m.end) - ax, dy = y(m.to) - ay;
          const along = Math.min(Math.max(((px - ax) * dx + (py - ay) * dy) / (dx * dx + dy * dy || 1), 0), 1), d = Math.hypot(px - ax - along * dx, py - ay - along * dy);
          if (d < far) { far = d; best = along < 0.5 && m.left >= part.first ? m.left : m.arrived; }
        }
      }
      return best;
    }

    // textAt describes the step of a critical path above its bar, and elsewhere the nearest message.
    textAt(x, y) {
      const run = play.state.runs[this.index], { top, lanes, step } = frame(this.root.clientWidth, this.root.clientHeight, run), time = this.timeAt(x);
      const onPath = y > top + lanes * step && play.path.of(run)?.steps.find((s) => s.start <= time && time < s.end);
      if (onPath) return `${play.path.describe(run, onPath)}: ${play.short(onPath.end - onPath.start)}`;
      const event = this.nearest(x, y);
      return event === null ? "" : run.describe(event);
    }

    point(e) {
      if (e.pointerType !== "mouse" || e.buttons) return;
      const text = this.textAt(e.offsetX, e.offsetY);
      this.tip.hidden = !text;
      if (!text) return;
      play.setText(this.tip, text);
      this.tip.style.left = `${Math.min(e.offsetX + 12, Math.max(this.root.clientWidth - this.tip.offsetWidth - 4, 0))}px`;
      this.tip.style.top = `${Math.max(e.offsetY - this.tip.offsetHeight - 10, 0)}px`;
    }

    // grab moves time along with the pointer. A click goes to the message or the time below it.
    grab(e) {
      const from = e.offsetX, began = play.state.time, { wide } = frame(this.root.clientWidth, this.root.clientHeight, play.state.runs[this.index]);
      const pictureStays = startOf(began + 1000, play.state.span) === startOf(began, play.state.span);
      let moved = false;
      play.pause();
      this.canvas.setPointerCapture(e.pointerId);
      const drag = (d) => {
        moved = moved || Math.abs(d.offsetX - from) > 6;
        if (moved) play.seek(began + (pictureStays ? 1 : -1) * (d.offsetX - from) / wide * play.state.span);
      };
      this.canvas.addEventListener("pointermove", drag);
      this.canvas.addEventListener("lostpointercapture", (up) => {
        this.canvas.removeEventListener("pointermove", drag);
        if (moved) return;
        const event = this.nearest(up.offsetX, up.offsetY);
        if (event === null) play.seek(this.timeAt(up.offsetX)); else play.goTo(event, this.index);
      }, { once: true });
    }
  };
})();
