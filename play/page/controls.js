"use strict";
// Time controls: play, steps, jumps, speed and the strip of the whole run, with its marks.
(() => {
  const state = play.state, speeds = [1000, 500, 200, 100, 50, 20, 10, 1, 0], kinds = ["election", "vote", "commit", "crash", "restart", "timeout", "fault", "violation"];

  play.toggle = () => (state.playing ? play.pause() : play.start());
  play.faster = (by) => {
    const from = speeds.indexOf(state.speed || 100), i = Math.min(Math.max(from + by, 0), speeds.indexOf(1));
    play.setSpeed(speeds[i]);
  };
  play.setSpeed = (speed) => {
    state.speed = speed;
    play.find("#speed").value = speed;
    play.say(speed === 0 ? "Slow near elections and faults, faster elsewhere" : speed === 1 ? "Real time" : `${speed} times slower than real time`);
  };
  play.zoom = (factor) => {
    state.span = Math.min(Math.max(state.span * factor, 1e6), 60e9);
    play.redraw();
  };

  const shapes = {
    election: (pen, x, y) => pen.circle(x, y, 5, { fill: play.colour("ink") }),
    timeout: (pen, x, y) => pen.circle(x, y, 4, { stroke: play.colour("ink"), width: 1.5 }),
    crash: (pen, x, y) => play.cross(pen, x, y, 4, { stroke: play.colour("bad"), width: 2.5 }),
    restart: (pen, x, y) => pen.line([[x - 4, y - 5], [x + 5, y], [x - 4, y + 5]], { fill: play.colour("good") }),
    commit: (pen, x, y, side = 1) => pen.line([[x, y + 6 * side], [x, y + 12 * side]], { stroke: play.colour("good"), width: 2 }),
    note: (pen, x, y, side = -1) => pen.line([[x, y + 6 * side], [x, y + 12 * side]], { stroke: play.colour("ink"), width: 2 }),
    violation: (pen, x, y) => { pen.line([[x, y - 9], [x + 8, y + 6], [x - 8, y + 6]], { fill: play.colour("bad") }); pen.text(x, y + 4, "!", { fill: play.colour("paper"), size: 11, bold: true, align: "middle" }); },
  };

  const isIntroduced = (kind) => play.shows("terms") || ["crash", "restart", "violation"].includes(kind);

  // shownRange is the part of the runs on the strip. That of a quiet run grows with the cursor, unless the user drags it.
  let reach = 0, dragging = false;
  function shownRange() {
    const [start, end] = play.range();
    if (!state.runs.every((run) => play.isQuiet(run) && run.recording.live)) return [start, end];
    const needed = 1.1 * Math.max(state.time, ...state.runs.flatMap((run) => [...run.recording.faults.map((f) => f.start), ...play.marks(run, "violation").map((m) => m.at)]), 1);
    if (!dragging) reach = Math.max(2 ** Math.ceil(Math.log2(needed / 1e9)), 2) * 1e9;
    return [start, Math.min(end, reach)];
  }

  // ticks returns round times, at most a number of steps apart.
  function ticks(start, end, most) {
    const least = Math.max(end - start, 1) / Math.max(most, 1), power = 10 ** Math.floor(Math.log10(least));
    const step = [1, 2, 5, 10].map((n) => n * power).find((n) => n >= least), first = Math.ceil(start / step);
    return Array.from({ length: Math.floor(end / step) - first + 1 }, (_, i) => (first + i) * step);
  }

  // The strip shows which server leads when, and the marks. It changes only with the run.
  let drawn = "";
  function drawStrip() {
    const canvas = play.find("#marks"), { width, height } = play.sizeOf(canvas.parentElement), [start, end] = shownRange();
    const key = [width, end, play.introduced.shows, document.documentElement.dataset.theme, ...state.runs.map((r) => r.recording.link + r.recording.fingerprint)].join();
    if (key === drawn || !width) return;
    drawn = key;
    const isPair = state.runs.length > 1, nameWidth = isPair ? Math.max(...state.runs.map((_, i) => play.textWidth(play.nameOf(i), 11))) : 0;
    canvas.parentElement.style.setProperty("--name-width", `${nameWidth}px`);
    const margin = 10, left = nameWidth + margin, length = width - left - margin;
    const pen = new play.CanvasPen(canvas, width, height), x = (t) => left + (t - start) / Math.max(end - start, 1) * length, step = height / state.runs.length;
    state.runs.forEach((run, i) => {
      const y = i * step + step / 2, thick = Math.min(step * 0.5, 8);
      const tickSide = isPair ? [-1, 1][i] : undefined; // away from the times between the bars
      if (isPair) pen.text(0, y + 4, play.nameOf(i), { fill: play.colour("ink"), size: 11 });
      pen.box(left, y - thick / 2, length, thick, { fill: play.colour("ground"), stroke: play.colour("line"), round: 3 });
      const labels = []; // where they begin and end
      run.recording.roles.forEach((turns, m) => {
        turns.forEach((turn, n) => {
          if (turn.role !== play.role.leader) return;
          const until = n + 1 < turns.length ? turns[n + 1].at : run.recording.recorded || end;
          if (until > start && turn.at < end) pen.box(x(Math.max(turn.at, start)), y - thick / 2, x(Math.min(until, end)) - x(Math.max(turn.at, start)), thick, { fill: play.termColour(turn.term), stroke: play.colour("muted"), width: 0.75 });
          const from = x(Math.max(turn.at, start)), label = `${run.recording.servers[m]} leads`;
          if (!isPair && play.shows("roles") && !labels.some(([a, b]) => from < b && from + b - a > a) && x(Math.min(until, end)) - from > play.textWidth(label, 11)) {
            pen.text(from, y - thick, label, { fill: play.colour("muted"), size: 11 });
            labels.push([from, from + play.textWidth(label, 11) + 4]);
          }
        });
      });
      for (const m of play.marks(run, "")) if (shapes[m.kind] && m.at <= end && isIntroduced(m.kind)) shapes[m.kind](pen, x(m.at), y, tickSide);
    });
    // Times are below a single run, and between two.
    for (const t of ticks(start, end, (width - nameWidth) / 80)) {
      const align = x(t) < nameWidth + 30 ? "start" : x(t) > width - 30 ? "end" : "middle";
      pen.text(x(t), isPair ? height / 2 + 4 : height - 2, t ? play.short(t) : "0 s", { fill: play.colour("muted"), size: 11, align });
    }
  }

  play.draws(() => {
    drawStrip();
    const [start, end] = shownRange(), slider = play.find("#time"), button = play.find("#play");
    if (Number(slider.max) !== end) slider.max = end;
    if (Number(slider.min) !== start) slider.min = start;
    slider.value = state.time;
    const word = state.playing ? "Pause" : "Play";
    if (button.dataset.word !== word) {
      button.dataset.word = word;
      play.setText(button.querySelector("span"), word);
      button.querySelector("use").setAttribute("href", state.playing ? "#icon-pause" : "#icon-play");
    }
    const events = state.events.map((event, i) => `event ${event.toLocaleString("en")}${state.runs.length > 1 ? ` (${play.nameOf(i)})` : ""}`);
    const where = [play.seconds(state.time), ...events].join(", ");
    play.setText(play.find("#where"), where);
    if (!state.playing) slider.setAttribute("aria-valuetext", where);
  });

  play.addControls = () => {
    const on = (id, does) => play.find(id).addEventListener("click", does), kind = play.find("#kind");
    on("#play", play.toggle);
    on("#back", () => play.stepBy(-1));
    on("#forward", () => play.stepBy(1));
    on("#previous", () => { play.pause(); play.jump(-1, kind.value); });
    on("#next", () => { play.pause(); play.jump(1, kind.value); });
    on("#in", () => play.zoom(0.5));
    on("#out", () => play.zoom(2));
    for (const k of kinds) kind.append(play.make("option", { value: k }, k));
    for (const s of speeds) play.find("#speed").append(play.make("option", { value: s }, s === 0 ? "auto speed" : s === 1 ? "real time" : `1/${s} speed`));
    play.find("#speed").value = state.speed;
    play.find("#speed").addEventListener("change", (e) => play.setSpeed(Number(e.target.value)));
    play.find("#time").addEventListener("pointerdown", () => { dragging = true; });
    for (const end of ["pointerup", "pointercancel"]) addEventListener(end, () => { if (dragging) play.redraw(); dragging = false; });
    play.find("#time").addEventListener("input", (e) => { play.pause(); play.seek(Number(e.target.value)); });
  };
})();
