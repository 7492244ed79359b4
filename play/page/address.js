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

  // here names the position of the cursor in the first run.
  function here() {
    const event = state.events[0], run = state.runs[0];
    if (play.path.of(run) && state.time !== run.time(event)) return `${Math.round(state.time) / 1e6}ms`; // the last event may be long before the path
    if (!event) return "";
    const marks = run.recording.marks, mark = marks[play.countUntil(marks, event, (m) => m.event) - 1];
    return mark && mark.event === event && mark.name ? mark.name : `event:${event}`;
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
    if (mark) return { event: mark.event };
    play.complain(`Position “${at}” was not found in this run. Showing the run from the start.`);
    return {};
  }

  const atCursor = (base) => join(base, here(), play.path.of(state.runs[0])?.name);
  play.link = () => (state.name !== undefined ? atCursor(state.name) : state.runs.map((run, i) => (i ? run.recording.link : atCursor(split(run.recording.link).base))).join(versus));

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
  play.open = (link) => play.busy(async () => {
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
  });

  // show shows runs from a position on, and marks a path of the first. Without a position, it begins just before that.
  play.show = (runs, at = "", path) => {
    play.pause();
    play.path.mark(runs[0], path || null);
    const { event, time } = path && !at ? { time: play.path.before(path) } : find(runs[0], at);
    return event === undefined ? play.seek(time === undefined ? -1 : time, runs) : play.goTo(event, 0, runs);
  };

  // replace shows other runs and makes this a step of the history.
  let depth = 0, top = 0;
  let replacing = 0; // meanwhile, the step that Undo returns to must keep its address
  const address = () => `#${play.link()}`;
  play.replace = async (runs, at) => {
    history.replaceState({ depth }, "", address());
    replacing++;
    try {
      await play.show(runs, at, await play.path.findAgain(runs[0]));
    } finally {
      replacing--;
    }
    if (play.embedded) return play.keepAddress(); // Back leaves the lesson
    top = ++depth;
    history.pushState({ depth }, "", address());
    play.stepped(depth > 0, false);
  };

  // change asks the engine for other runs, and shows them at a time, or where the engine says. For the index
  // of each run, valuesOf returns the arguments of the call, or nothing if the run stays as it is.
  const change = (name, valuesOf, time) => play.busy(async () => {
    const { runs: old, playing } = state;
    const values = old.map((_, i) => valuesOf(i));
    play.pause();
    const runs = await Promise.all(old.map(async (run, i) => {
      if (!values[i]) return run;
      const link = split(run.recording.link).base;
      return keep(new play.Run(await play.call(name, { link, soon: true, ...values[i] })));
    }));
    await play.replace(runs, `${(time || runs[0].recording.position.at) / 1e6}ms`);
    if (playing) play.start();
    if (name === "act" && values.some((v) => !v)) play.complain("The fault was added to the first run only, because it has no equivalent in the second run.");
  });

  // sharesFaults reports whether the user's faults hit a run. A second run needs the machines of the first.
  play.sharesFaults = (index) => {
    const { live, scenario, servers } = state.runs[index].recording, first = state.runs[0].recording;
    return live && scenario === first.scenario && servers.length === first.servers.length;
  };

  // act adds a fault right after the events up to the cursor. A second run gets the same fault, or its own
  // version of it, such as the crash of its own leader. With null it gets none.
  play.act = (action, second = action) => change("act", (i) => {
    const own = i ? play.sharesFaults(i) && second : action;
    return own && { at: Math.floor(state.time) + 1, action: own };
  });

  // remove removes a fault of the user, and its counterpart. The engine may have begun that up to a
  // millisecond earlier or later, between two events of the other run.
  play.remove = (fault) => change("remove", (i) => {
    const { faults } = state.runs[i].recording;
    const apart = (f) => Math.abs(f.start - fault.start);
    const alike = faults.filter((f) => play.sharesFaults(i) && f.own && f.kind === fault.kind && apart(f) <= 1e6);
    const found = faults.includes(fault) ? fault : alike.sort((a, b) => apart(a) - apart(b))[0];
    return found && { index: found.index };
  }, state.time);

  // moved rewrites the address after the cursor has moved. Browsers limit how often. Then the engine
  // prepares the next action.
  let timer = 0;
  play.moved = () => {
    if (!timer) timer = setTimeout(() => { timer = 0; play.keepAddress(); play.prepare(); }, 150);
  };
  play.keepAddress = () => { if (state.runs.length && !replacing) history.replaceState({ depth }, "", address()); };

  const current = () => {
    try { return decodeURIComponent(location.hash.slice(1)); } catch { return location.hash.slice(1); } // a lone % is no code
  };
  addEventListener("popstate", (e) => {
    clearTimeout(timer);
    timer = 0;
    const link = current();
    if (play.modes(link)) return;
    depth = e.state ? e.state.depth : 0;
    top = Math.max(top, depth);
    play.stepped(depth > 0, depth < top);
    play.open(link || play.first);
  });
  play.address = { current, split, join, find };
})();
