"use strict";
// The steps of a service: a queue, a log or a broker. Package internal/simulation/picture describes what the engine sends.
// This file finds the step at the cursor, and moves the cursor from step to step.

/** @typedef {{at: number, text: string, kind?: string, message?: string, route?: string[], label?: string}} ServiceStep */
/** @typedef {{id: string, title: string, note?: string, shape: string, column: number, order: number, parent?: string, machine?: string, leads?: boolean, empty?: string}} ServiceBox */
/** @typedef {{box: string, message: string, place: number, note?: string, count?: number, done?: boolean, since?: number, until?: number, fresh: boolean}} ServiceItem */
/** @typedef {{from: string, to: string, label?: string, dashed?: boolean}} ServiceLink */
/** @typedef {{box: string, place: number, label: string, limit?: boolean}} ServiceMark */
/** @typedef {{target: string, verb: string, label: string, rank?: number, fields?: {label: string, value: string, choices?: string[]}[]}} ServiceAction */
/**
 * @typedef {object} ServiceScene
 * @property {number} number of the step that the sentence tells
 * @property {ServiceStep} step
 * @property {string} focus the message that stands out, or nothing
 * @property {ServiceStep[]} past the last steps of the step's message, if the picture shows them
 * @property {boolean} ladder
 * @property {ServiceBox[]} box
 * @property {ServiceItem[]} item
 * @property {ServiceLink[]} link
 * @property {ServiceMark[]} mark
 * @property {{machine: string, state: string}[]} status
 * @property {ServiceAction[]} action
 */
(() => {
  const state = play.state, still = matchMedia("(prefers-reduced-motion: reduce)");
  const service = play.service = {
    followed: "", // the message whose steps the buttons go through
    /** @type {boolean | undefined} Whether the user wants to see the servers instead. */
    servers: undefined,
    shown: () => state.runs.length === 1 && Boolean(outline()) && !(service.servers ?? outline().inside),
    scene, stepBy, tick, go, stepsOf,
  };

  /** @returns {{first: number, events: number[], messages: string[], opening: number, ladder: boolean, inside: boolean}} */
  const outline = () => state.runs[0].recording.picture;
  /** @type {(n: number) => number} */
  const eventOf = (n) => Math.max(outline().events[n - outline().first], state.runs[0].first);
  /** @type {(n: number) => ServiceStep | undefined} */
  function stepOf(n) {
    const picture = state.runs[0].part(eventOf(n))?.picture;
    return picture?.steps[n - picture.first];
  }

  /** @type {WeakMap<object, Map<string, number[]>>} */
  const journeys = new WeakMap();
  /** Lists the steps of a message. @param {string} message @returns {number[]} */
  function stepsOf(message) {
    const all = outline();
    if (!journeys.has(all)) {
      const steps = new Map();
      all.messages.forEach((m, i) => (steps.get(m) ?? steps.set(m, []).get(m)).push(all.first + i));
      journeys.set(all, steps);
    }
    return journeys.get(all)?.get(message) ?? [];
  }

  // One event can have several steps. The cursor is behind the last of them, unless another one is pinned.
  let pinned = { run: undefined, number: 0 };
  function current() {
    const { first, events } = outline(), last = first + Math.max(play.countUntil(events, state.events[0], Number) - 1, 0);
    return pinned.run === state.runs[0] && eventOf(pinned.number) === state.events[0] ? pinned.number : last;
  }

  /** @typedef {{goal: number, message: string, plays: boolean}} Trip */
  /** @type {Trip | undefined} The move that is under way. */
  let trip;

  /** Returns the step beside another one. A busy ladder stays with one message until its handshakes are over. @type {(n: number, direction: number) => {goal: number, message: string} | undefined} */
  function neighbour(n, direction) {
    const { first, messages, ladder, opening } = outline(), message = service.followed || (ladder && !opening ? messages[n - first] : "");
    const steps = message ? stepsOf(message) : [], goal = direction > 0 ? steps.find((s) => s > n) : steps.findLast((s) => s < n);
    if (goal !== undefined) return { goal, message };
    return !service.followed && messages[n + direction - first] !== undefined ? { goal: n + direction, message: "" } : undefined;
  }

  /** Moves the cursor to a step. Time passes on the way, for as long as the function says, so that gauges run.
   * @param {Trip} mine @param {(gap: number) => number} takes */
  async function travel(mine, takes) {
    const [run] = state.runs, event = eventOf(mine.goal), from = state.time, left = state.events[0];
    const goesOn = (/** @type {number} */ time) => trip === mine && state.runs[0] === run && state.time === time && state.playing === mine.plays;
    trip = mine;
    try {
      await run.load(event);
      if (!goesOn(from)) return;
      const at = Math.max(stepOf(mine.goal)?.at ?? from, run.start), lasts = takes((at - from) / 1e6), began = performance.now();
      for (let passed = 0; passed < lasts; passed = performance.now() - began) {
        const before = state.time, time = still.matches ? from : from + (at - from) * passed / lasts, found = await run.find(time);
        if (!goesOn(before)) return;
        Object.assign(state, { time, events: [time > from ? Math.max(Math.min(found, event - 1), left) : left] });
        play.redraw();
        await new Promise(requestAnimationFrame);
        if (!goesOn(time)) return;
      }
      pinned = { run, number: mine.goal };
      Object.assign(state, { time: at, events: [event] });
      play.redraw();
      play.moved();
    } finally { if (trip === mine) trip = undefined; }
  }

  /** Goes to a step at once. @type {(goal: number, options?: {keepsProblem: boolean}) => Promise<void>} */
  function go(goal, options) { return play.busy(() => travel({ goal, message: "", plays: state.playing }, () => 0), options); }

  /** @param {number} direction */
  function stepBy(direction) {
    const from = trip && !trip.plays ? trip.goal : current(), hurries = Boolean(trip) || still.matches;
    play.pause();
    return play.busy(async () => {
      if (direction > 0 && !neighbour(from, 1)) await state.runs[0].rest;
      const next = service.shown() && neighbour(from, direction), gauges = next && scene()?.item.some((item) => item.until);
      if (next) await travel({ ...next, plays: false }, (gap) => (gauges && !hurries && gap > 150 ? Math.min(gap, 700) : 0));
    });
  }

  // Playing gives each sentence time to be read, and shortens long waits. It stops after the last step.
  const shortest = 1900, longest = 3200;
  let arrived = { number: -1, at: 0 };
  /** Reports whether the service moves the cursor, and not the clock. */
  function tick() {
    if (!service.shown() || state.speed) return false;
    const next = !trip && neighbour(current(), 1), read = arrived.number === current() ? performance.now() - arrived.at : 0;
    if (next) travel({ ...next, plays: true }, (gap) => Math.max(shortest - read, Math.min(gap, longest))).catch((e) => { play.pause(); play.complain(e.message); });
    else if (!trip && !state.runs[0].rest) play.finishPlaying();
    return true;
  }

  const shownPast = 24;
  /** @type {{key: string, picture: object, scene: ServiceScene} | undefined} */
  let cached;
  /** Returns what the picture shows at the cursor. @returns {ServiceScene | undefined} */
  function scene() {
    const [run] = state.runs, picture = run.part(state.events[0])?.picture;
    if (!picture) return undefined;
    const now = Math.min(current(), picture.first + picture.steps.length - 1), focus = service.followed || trip?.message || "", key = `${now} ${focus}`;
    if (cached && cached.key === key && cached.picture === picture) return cached.scene;
    const own = focus ? stepsOf(focus).findLast((n) => n <= now) : undefined, number = own !== undefined && stepOf(own) ? own : now;
    const step = (number === now ? picture.steps[now - picture.first] : stepOf(number)), { ladder, first, messages } = outline();
    const message = focus || (ladder && messages.slice(Math.max(now - first - shownPast, 0), now - first + 1).findLast(Boolean));
    const past = message ? stepsOf(message).filter((n) => n <= now).slice(-shownPast) : [];
    const missing = past.filter((n) => !run.has(eventOf(n)));
    const loadMissing = () => Promise.all(missing.map((n) => run.load(eventOf(n)))).then(() => { cached = undefined; play.redraw(); });
    if (missing.length) play.busy(loadMissing, { keepsProblem: true });
    /** @type {Record<string, any[]>} */
    const parts = { box: [], item: [], link: [], mark: [], status: [], action: [] };
    for (const p of picture.parts) if (p.from <= now && (!p.to || p.to > now)) parts[p.name].push({ ...p.part, fresh: p.from === number });
    parts.box.sort((a, b) => a.column - b.column || a.order - b.order || a.id.localeCompare(b.id));
    const rank = (/** @type {ServiceLink} */ l) => parts.box.findIndex((b) => b.id === l.to); // so that fewer links cross
    parts.link.sort((a, b) => rank(a) - rank(b));
    parts.item.sort((a, b) => a.place - b.place);
    if (arrived.number !== now) arrived = { number: now, at: performance.now() };
    cached = { key, picture, scene: /** @type {ServiceScene} */ ({ ...parts, number, step, focus, ladder, past: past.flatMap((n) => stepOf(n) ?? []) }) };
    return cached.scene;
  }
})();
