"use strict";
// The address. The part after # is the run: scenario, protocol, seed, faults and position, and for
// two runs "LINK~vs~LINK". Changes of a run are steps of the browser's history, which makes Back
// undo them; moving the cursor only rewrites the current step.
(() => {
  const versus = "~vs~", state = play.state, known = new Map();

  // split separates a link from its position, and from the name of a critical path. Neither changes the run.
  function split(link) {
    const [path, query = ""] = link.split("?"), parts = query.split("&").filter(Boolean);
    const at = parts.find((p) => p.startsWith("at=")), marked = parts.find((p) => p.startsWith("path="));
    const rest = parts.filter((p) => p !== at && p !== marked);
    return { base: path + (rest.length ? `?${rest.join("&")}` : ""), at: at ? decodeURIComponent(at.slice(3)) : "", path: marked?.slice(5) ?? "" };
  }
  const add = (link, name, value) => (value ? `${link}${link.includes("?") ? "&" : "?"}${name}=${value}` : link);
  const join = (base, at, path) => add(add(base, "at", at), "path", path);

  /** Returns the position of a time, in nanoseconds. @param {number} time */
  const timeName = (time) => `${Math.floor(time) / 1e6}ms`;

  // here names the position of the cursor in the first run.
  function here() {
    const event = state.events[0], run = state.runs[0];
    const marks = run.recording.marks, mark = marks[play.countUntil(marks, event, (m) => m.event) - 1];
    if (mark?.name && mark.event === event && mark.at === state.time) return mark.name;
    if (state.time !== run.time(event)) return timeName(state.time); // the last event may be long ago
    return event ? `event:${event}` : "";
  }
  // find returns the event or the time that a position names, as Run.Find in package play does.
  const units = { h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, us: 1e3, "µs": 1e3, ns: 1 };
  function find(run, at) {
    const { faults, marks } = run.recording, [kind, number = "1"] = at.split(":");
    if (!at) return {};
    if (kind === "event" && number <= run.last) return { event: Number(number) };
    if (kind === "end" && faults[number - 1]) return { time: faults[number - 1].end };
    if (/^([\d.]+(h|ms|m|s|us|µs|ns))+$/.test(at)) {
      return { time: Math.round([...at.matchAll(/([\d.]+)(h|ms|m|s|us|µs|ns)/g)].reduce((sum, [, value, unit]) => sum + value * units[unit], 0)) };
    }
    const mark = marks.filter((m) => m.kind === kind)[number - 1];
    if (mark) return { event: mark.event, time: mark.at };
    play.complain(`Position “${at}” was not found in this run. Showing the run from the start.`);
    return {};
  }

  const atCursor = (base) => join(base, here(), play.path.of(state.runs[0])?.name);
  play.link = () => (state.name !== undefined ? atCursor(state.name) : state.runs.map((run, i) => (i ? split(run.recording.link).base : atCursor(split(run.recording.link).base))).join(versus));

  // The last runs stay in memory, for undo and to compare them.
  const keep = (run) => {
    const { base } = split(run.recording.link);
    known.delete(base);
    known.set(base, run);
    if (known.size > 8) known.delete(known.keys().next().value);
    return run;
  };
  play.recent = () => [...known.values()].reverse();
  play.load = async (link) => keep(known.get(split(link).base) || new play.Run(await play.call("run", { link, soon: true })));

  // open shows the runs of a link. One with only a position is about the first run. Of several links that
  // load at once, the latest counts. The answer is true unless the link is wrong.
  let opened = 0;
  play.open = (link) => play.busy(() => keepingAddress(async () => {
    const mine = ++opened, links = link.split(versus), { base, at, path: name } = split(links[0]);
    if (!base) links[0] = at ? join(split(play.first).base, at) : play.first;
    const runs = await Promise.all(links.map(play.load));
    const path = name && await play.path.find(runs[0], name);
    if (mine !== opened) return true;
    const noted = runs.find((run, i) => run.recording.note && split(run.recording.link).base !== split(links[i]).base);
    if (noted) play.complain(noted.recording.note);
    if (name && !path) play.complain(`Critical path “${name}” was not found in this run, so no path is highlighted.`);
    await play.show(runs, at, path);
    return true;
  }));

  // show shows runs from a position on, and marks a path of the first. Without a position, it begins just before that.
  play.show = (runs, at = "", path) => {
    play.pause();
    play.path.mark(runs[0], path || null);
    const { event, time } = path && !at ? { time: play.path.before(path) } : find(runs[0], at);
    return event === undefined ? play.seek(time === undefined ? -1 : time, runs) : play.goTo(event, 0, runs, time);
  };

  // While other runs are loading, the page shows runs that do not belong to the current step of the history,
  // so moving the cursor must not rewrite that step.
  let loading = 0;
  /** @type {<T>(work: () => Promise<T>) => Promise<T>} */
  async function keepingAddress(work) {
    loading++;
    try { return await work(); } finally { loading--; }
  }

  // Each step of the history stores whether it has a change to undo or to redo, so that this survives a reload.
  const address = () => `#${play.link()}`;
  const showSteps = () => play.stepped(Boolean(history.state?.undo), Boolean(history.state?.redo));
  /** Returns the runs of a link, without their positions. @param {string} link */
  const runsOf = (link) => link.split(versus).map((one) => split(one).base).join(versus);

  // replace shows other runs and makes this a step of the history, unless the runs are the same.
  play.replace = async (runs, at) => {
    const before = play.link();
    await keepingAddress(async () => play.show(runs, at, await play.path.findAgain(runs[0])));
    if (play.embedded || runsOf(before) === runsOf(play.link())) return play.keepAddress(); // Back leaves a lesson
    history.replaceState({ ...history.state, redo: true }, "", `#${before}`);
    history.pushState({ undo: true }, "", address());
    showSteps();
  };

  // Changes, Undo and Redo take turns, so that each starts from the result of the previous one even if the
  // engine is slow.
  let turn = Promise.resolve();
  /** @param {() => Promise<unknown>} work */
  function inTurn(work) {
    const previous = turn;
    turn = play.busy(() => previous.then(work));
    return turn;
  }

  /** @type {(() => void) | undefined} Ends the turn of Undo or Redo. */
  let arrived;
  /** @type {(direction: "undo" | "redo", by: number) => Promise<void>} */
  const travel = (direction, by) => inTurn(async () => {
    if (!history.state?.[direction]) return;
    await new Promise((resolve) => {
      arrived = resolve;
      history.go(by);
      setTimeout(resolve, 5000); // the browser discards its oldest steps, and then fires no event
    });
  });
  play.undo = () => travel("undo", -1);
  play.redo = () => travel("redo", 1);

  // change asks the engine for other runs, and shows them at a time, or where the engine says. For the index
  // of each run, valuesOf returns the arguments of the call, or nothing if the run stays as it is.
  const change = (name, valuesOf, time) => inTurn(async () => {
    const { runs: old, playing } = state;
    const values = old.map((_, i) => valuesOf(i));
    if (!values.some(Boolean)) return;
    play.pause();
    const runs = await Promise.all(old.map(async (run, i) => {
      if (!values[i]) return run;
      const link = split(run.recording.link).base;
      return keep(new play.Run(await play.call(name, { link, soon: true, ...values[i] })));
    }));
    if (state.runs !== old || loading) return; // the user has opened another run in the meantime
    const changed = values.findIndex(Boolean);
    await play.replace(runs, timeName(time || runs[changed].recording.position.at));
    if (playing) play.playOn();
    if (name === "act" && values.some((v) => !v)) play.complain(`The fault has no equivalent in the other run, so it was added only to ${play.nameOf(changed)}.`);
  });

  // Users click again when nothing seems to happen, so a change that is still pending is not repeated.
  const pending = new Map();
  /** @type {(subject: object, start: () => Promise<void>) => Promise<void>} */
  function once(subject, start) {
    const key = JSON.stringify(subject);
    if (!pending.has(key)) pending.set(key, start().finally(() => pending.delete(key)));
    return pending.get(key);
  }

  // sharesFaults reports whether the same fault can be added to every run, which requires the same machines.
  play.sharesFaults = () => {
    const first = state.runs[0].recording;
    return state.runs.every(({ recording: r }) => r.live && r.scenario === first.scenario && r.servers.length === first.servers.length);
  };

  // actOnEach adds a fault to each run that has an action, right after the events up to the cursor.
  play.actOnEach = (actions) => {
    const { scenario } = state.runs[0].recording;
    const valuesOf = (i) => actions[i] && state.runs[0].recording.scenario === scenario && { at: Math.floor(state.time) + 1, action: actions[i] };
    return once(actions, () => change("act", valuesOf));
  };

  // act adds a fault to a run, and to the other run if possible.
  play.act = (action, index = 0) => play.actOnEach(state.runs.map((_, i) => (i === index || play.sharesFaults()) && action));

  // remove removes a fault of the user, and its counterpart. The engine may have begun that up to a
  // millisecond earlier or later, between two events of the other run.
  play.remove = (fault) => once(fault, () => change("remove", (i) => {
    const { faults } = state.runs[i].recording, sharesFaults = play.sharesFaults();
    const apart = (f) => Math.abs(f.start - fault.start);
    const alike = faults.filter((f) => sharesFaults && f.own && f.kind === fault.kind && apart(f) <= 1e6);
    const found = faults.includes(fault) ? fault : alike.sort((a, b) => apart(a) - apart(b))[0];
    return found && { index: found.index };
  }, state.time));

  // moved rewrites the address after the cursor has moved. Browsers limit how often. Then the engine
  // prepares the next action.
  let timer = 0;
  play.moved = () => {
    if (!timer) timer = setTimeout(() => { timer = 0; play.keepAddress(); play.prepare(); }, 150);
  };
  play.keepAddress = () => {
    if (state.runs.length && !loading && !play.find("#player").hidden) history.replaceState(history.state ?? {}, "", address());
  };

  const current = () => {
    try { return decodeURIComponent(location.hash.slice(1)); } catch { return location.hash.slice(1); } // a lone % is no code
  };

  /**
   * Returns a link with the cursor's time as its position if the link differs from the shown runs only in its
   * faults or settings. Undo and Redo therefore change the run, but not the time.
   * @param {string} link
   */
  function atSameTime(link) {
    if (!state.runs.length || play.find("#player").hidden) return link;
    const [first, ...others] = link.split(versus), { base, path } = split(first), shown = runsOf(play.link());
    if (runsOf(link) === shown || base.split("?")[0] !== shown.split("?")[0]) return link;
    return [join(base, timeName(state.time), path), ...others].join(versus);
  }

  addEventListener("popstate", async (e) => {
    clearTimeout(timer);
    timer = 0;
    const link = e.state ? atSameTime(current()) : current(); // a link that the user has just opened has no state
    showSteps();
    if (!play.modes(link)) await play.open(link || play.first);
    arrived?.();
  });
  addEventListener("pageshow", showSteps);
  // Following a link discards the steps that Redo would return to.
  addEventListener("click", (e) => {
    if (history.state?.redo && e.target.closest("a[href]:not([download]), nav button")) history.replaceState({ ...history.state, redo: false }, "");
  }, true);
  play.address = { current, split, join, find };
})();
