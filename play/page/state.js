"use strict";
// What the page shows: one or two runs, the cursor that they share, and what is selected. Every
// change of it calls play.changed, which draws the next frame.
(() => {
  const state = play.state = {
    runs: [],
    time: 0, // of the cursor, in nanoseconds
    events: [], // the last event up to the cursor, of each run
    last: 0, // the run whose event the cursor has reached most recently
    hasMoved: false, // whether the user has moved the cursor since the runs were opened
    selected: { kind: "none" }, // its run is the index of the run in which the user selected it
    playing: false,
    speed: 0, // simulated time is slower by this factor; 0 adapts it, see pace
    span: 60e6, // simulated time in the space-time diagram
  };

  // type is how much larger than usual the type in the pictures is: lecture mode changes it.
  play.type = 1;

  const views = [];
  let due = false;
  // draws adds a function that draws a part of the page. It gets the state for every frame.
  play.draws = (view) => views.push(view);
  play.redraw = () => {
    if (due) return;
    due = true;
    requestAnimationFrame(() => {
      due = false;
      if (state.runs.length) for (const view of views) view(state);
    });
  };

  // busy does some work that takes a while, and shows its error to the user. It removes the previous message,
  // unless the page has started the work by itself and sets keepsProblem.
  let works = 0;
  play.busy = async (work, { keepsProblem = false } = {}) => {
    if (works++ === 0 && !keepsProblem) play.complain("");
    document.body.setAttribute("aria-busy", "true");
    try { return await work(); } catch (e) { play.complain(e.message); } finally {
      if (--works === 0) document.body.removeAttribute("aria-busy");
    }
  };

  play.idle = () => works === 0;

  // settled reports whether the page shows the result of everything that the user did.
  play.settled = () => play.idle() && !due && !state.runs.some(play.isGrowing);

  // place moves the cursor, maybe to other runs, once their details are there. Only the latest of
  // several moves counts.
  let move = 0;
  const place = (runs, find) => play.busy(async () => {
    const mine = ++move, found = await find();
    if (mine !== move) return;
    await Promise.all(runs.map((run, i) => run.load(found.events[i])));
    if (mine !== move) return;
    const other = state.runs !== runs;
    Object.assign(state, found, { runs, hasMoved: !other });
    playedFrom = play.cursor();
    if (other) play.built();
    play.redraw();
    play.moved();
  });

  // cursor returns a copy of the cursor's position.
  play.cursor = () => ({ events: [...state.events], last: state.last, time: state.time });

  // isWaiting reports whether the user has moved the cursor to a step that only the other run takes.
  play.isWaiting = (index) => {
    const hasStep = (i) => state.runs[i].time(state.events[i]) === state.time;
    return state.hasMoved && !state.playing && state.last !== index && hasStep(state.last) && !hasStep(index);
  };

  // nameOf returns a name that distinguishes a run from the other run on the page.
  play.nameOf = (index) => {
    const { family, seed } = state.runs[index].recording, other = state.runs[1 - index]?.recording;
    if (other?.family !== family) return family;
    return other.seed === seed ? `${family}, run ${index + 1}` : `${family}, seed ${seed}`;
  };

  // range returns when the runs begin and end.
  play.range = (runs = state.runs) => [Math.min(...runs.map((r) => r.start)), Math.max(...runs.map((r) => r.end))];

  // seek moves the cursor to a time.
  play.seek = (t, runs = state.runs) => place(runs, async () => {
    const [start, end] = play.range(runs), time = Math.min(Math.max(t, start), end);
    return { time, events: await Promise.all(runs.map((run) => run.find(time))), last: Math.min(state.last, runs.length - 1) };
  });

  // goTo moves the cursor behind an event of a run. A violation can also specify a time between that event and the next.
  play.goTo = (event, of = 0, runs = state.runs, at = 0) => place(runs, async () => {
    if (event > runs[of].last) await runs[of].rest;
    const number = Math.min(Math.max(event, runs[of].first), runs[of].last);
    await runs[of].load(number);
    const time = Math.max(runs[of].time(number), at);
    return { time, last: of, events: await Promise.all(runs.map((run, i) => (i === of ? number : run.find(time)))) };
  });

  // glide moves the cursor to another position, and shows the messages flying there.
  const still = matchMedia("(prefers-reduced-motion: reduce)");
  let goal;
  play.gliding = () => (goal && goal.move === move ? goal.cursor : undefined);
  play.glide = (cursor) => play.busy(async () => {
    const { runs, time: from } = state, way = cursor.time - from, began = performance.now(), mine = ++move;
    const latency = runs[cursor.last].latency(cursor.events[cursor.last]);
    const takes = still.matches || !runs.every(play.isQuiet) ? 0 : Math.min(Math.abs(way) / latency * 450, 900);
    goal = { cursor, move };
    for (let passed = 0; passed < takes; passed = performance.now() - began) {
      const time = from + way * passed / takes, found = await Promise.all(runs.map((run) => run.find(time)));
      if (mine !== move) return;
      Object.assign(state, { time, events: found.map((event, i) => (way > 0 ? Math.min : Math.max)(event, cursor.events[i])) });
      play.redraw();
      await new Promise(requestAnimationFrame);
    }
    if (mine === move) await place(runs, async () => cursor);
  });

  // neighbour returns the position one event after or before a cursor, or undefined if there is none. The events
  // of two runs form one sequence in chronological order, and the first run wins a tie.
  play.neighbour = async (runs, cursor, direction) => {
    const events = [...cursor.events], ahead = direction > 0 ? 1 : 0;
    const earliest = (all) => all.reduce((a, b) => (runs[b].time(events[b] + 1) < runs[a].time(events[a] + 1) ? b : a));
    const latest = (all) => all.reduce((a, b) => (runs[b].time(events[b]) >= runs[a].time(events[a]) ? b : a));
    if (ahead) await Promise.all(runs.map((run, i) => events[i] + 20 > run.last && run.rest));
    const movable = [...runs.keys()].filter((i) => (ahead ? events[i] < runs[i].last : events[i] > runs[i].first));
    if (!movable.length) return undefined;
    await Promise.all(movable.map((i) => runs[i].load(events[i] + ahead)));
    const moved = ahead ? earliest(movable) : latest(movable);
    events[moved] += direction;
    await runs[moved].load(events[moved]);
    const last = ahead ? moved : latest([...runs.keys()]);
    return { events, last, time: runs[last].time(events[last]) };
  };

  // advance moves by a number of events.
  play.advance = (by) => place(state.runs, async () => {
    const { runs } = state;
    let cursor = play.cursor();
    for (let n = 0; n < Math.abs(by); n++) cursor = await play.neighbour(runs, cursor, Math.sign(by)) ?? cursor;
    return cursor;
  });

  // marks lists the interesting events of a kind. "" means all kinds, but commits and notes only if
  // there are few.
  const few = 60, common = new Set(["commit", "note"]);
  play.marks = (run, kind) => {
    if (!run.marks.has(kind)) {
      const all = run.recording.marks.filter((m) => m.event > run.first && m.event <= run.last), count = (k) => all.filter((m) => m.kind === k).length;
      const left = new Set([...common].filter((k) => count(k) > few));
      run.marks.set(kind, all.filter((m) => (kind ? m.kind === kind : !left.has(m.kind))));
    }
    return run.marks.get(kind);
  };

  // jump moves to the next or previous interesting event.
  play.jump = async (direction, kind = "") => {
    let best = null;
    state.runs.forEach((run, i) => {
      const marks = play.marks(run, kind), offset = (m) => m.event - state.events[i] || (m.at > run.time(m.event) ? m.at - state.time : 0);
      const found = direction > 0 ? marks.find((m) => offset(m) > 0) : marks.findLast((m) => offset(m) < 0);
      if (found && (!best || (direction > 0 ? found.at < best.at : found.at > best.at))) best = { ...found, run: i };
    });
    if (best) return play.goTo(best.event, best.run, state.runs, best.at);
    const growing = direction > 0 && state.runs.find((run) => run.rest);
    if (growing) return play.busy(() => growing.rest).then(() => play.jump(direction, kind));
    play.say(`There is no ${direction > 0 ? "later" : "earlier"} ${kind || "event of interest"} in this run.`);
  };

  play.select = (what) => {
    state.selected = what;
    play.redraw();
  };

  // selectedIn returns the selection as it applies to a run. A message belongs to one run, whereas a server or a
  // link is selected in every run that has it.
  play.selectedIn = (index) => {
    const { kind, run = 0, server, peer } = state.selected, count = state.runs[index].recording.servers.length;
    const isAbsent = kind === "message" ? run !== index : server >= count || peer >= count;
    return isAbsent ? { kind: "none" } : state.selected;
  };

  // sceneAt returns the scene of a run at the cursor.
  play.sceneAt = (index) => play.sceneOf(state.runs[index], state.events[index], state.time);

  // isQuiet reports whether a run has so few messages that one can follow each.
  play.isQuiet = ({ recording: r }) => r.events / Math.max(r.recorded || r.length, 1) < 700 / 1e9;

  // quietPace lets a message take about a second. Heartbeats are faster, and so is the time without messages.
  let eased = Infinity;
  function quietPace(passed) {
    const wanted = Math.max(...state.runs.map((run, i) => {
      const flying = play.sceneAt(i).messages;
      return (flying.some((m) => !m.routine && !m.gone) ? 1.25e9 : flying.length ? 0.55e9 : 0.22e9) / run.latency(state.events[i]);
    }));
    eased = wanted >= eased || eased === Infinity ? wanted : eased + (wanted - eased) * Math.min(passed / 150, 1);
    return eased;
  }

  // pace is slow near events of interest and four times faster elsewhere.
  function pace(passed) {
    if (state.runs.every(play.isQuiet)) return quietPace(passed);
    const near = Math.min(...state.runs.map((run) => {
      const marks = play.marks(run, ""), next = play.countUntil(marks, state.time, (m) => m.at);
      return Math.min(next < marks.length ? marks[next].at - state.time : Infinity, next > 0 ? state.time - marks[next - 1].at : Infinity);
    }));
    return 200 / Math.min(Math.max(near / 6e6, 1), 4);
  }

  // Playback pauses at each violation. The clients' history is checked only when a run is complete, so the
  // cursor may already have passed the violation by then.
  let playedFrom; // the position at which playback began, or to which the user last moved

  /**
   * Pauses at the first violation that playback has reached, and reports whether there is one.
   * @param {number[]} events the event that each run has reached
   * @param {number} time
   */
  function pauseAtViolation(events, time) {
    const reached = state.runs.flatMap((run, i) => {
      const known = run.violationsAt(playedFrom.events[i], playedFrom.time).length;
      return run.violationsAt(events[i], time).slice(known).map((v) => ({ ...v, run: i }));
    });
    if (!reached.length) return false;
    const first = reached.reduce((a, b) => (b.at < a.at ? b : a));
    play.pause();
    play.goTo(first.event, first.run, state.runs, first.at).then(() => {
      if (!play.embedded) requestAnimationFrame(() => play.captionLine(first.run).scrollIntoView({ block: "nearest" })); // on a phone
    });
    return true;
  }

  // finishPlaying pauses after a service's last step, or at a violation that follows it.
  play.finishPlaying = () => {
    if (!pauseAtViolation(state.runs.map((run) => run.last), Infinity)) play.pause();
  };

  // Playing. The cursor waits for details that are not there yet.
  let before = 0, frame = 0;
  function tick(now) {
    if (!state.playing) return;
    frame = requestAnimationFrame(tick);
    if (pauseAtViolation(state.events, state.time) || play.service.tick()) return;
    const passed = Math.max(now - before, 0);
    if (still.matches && passed < 500) return; // two pictures a second instead of a film
    before = now;
    const [, end] = play.range(), time = Math.min(state.time + Math.min(passed, 500) * 1e6 / (state.speed || pace(passed)), end), events = [...state.events];
    for (const [i, run] of state.runs.entries()) {
      while (events[i] < run.last) {
        if (!run.has(events[i] + 1)) { run.load(events[i] + 1); return; }
        if (run.time(events[i] + 1) > time) break;
        events[i]++;
        state.last = i;
      }
      if (events[i] === run.last && run.rest) return;
      if (events[i] + run.chunk / 4 < run.last) run.load(events[i] + run.chunk / 4);
    }
    if (pauseAtViolation(events, time)) return;
    state.time = time;
    state.events = events;
    if (time >= end) play.pause(); else play.redraw();
  }
  play.start = () => {
    if (state.playing || !state.runs.length) return;
    move++;
    state.playing = true;
    const [start, end] = play.range();
    if (state.time >= end) { state.time = start; state.events = state.runs.map((r) => r.first); }
    playedFrom = play.cursor();
    before = performance.now();
    cancelAnimationFrame(frame);
    frame = requestAnimationFrame(tick);
    play.redraw();
  };
  // playOn shows the effect of an action, unless the cursor is already at a violation or at the end.
  play.playOn = () => {
    const isAtViolation = state.runs.some((run, i) => run.violationsAt(state.events[i], state.time).at(-1)?.event === state.events[i]);
    if (!isAtViolation && state.time < play.range()[1]) play.start();
  };
  play.pause = () => {
    if (!state.playing) return;
    state.playing = false;
    play.redraw();
    play.moved();
  };
})();
