"use strict";
// The critical path that a link names: which run has it, and the list of its parts and steps. The engine finds
// it, see Path in package play. path-draw.js marks it in the space-time diagram.

/** @typedef {{colour: string, pattern: "plain" | "hatched" | "dotted"}} PartFill */
/** @typedef {{start: number, end: number}} Period */
/** @typedef {Period & {part: string, detail: string, from: number, to: number, message: number}} PathStep */
/** @typedef {{name: string, time: number, fill: PartFill}} PathPart */
/** @typedef {Period & {name: string, title: string, steps: PathStep[], parts: PathPart[]}} CriticalPath */

(() => {
  const { state } = play;
  const usualSpan = state.span;
  const mostSteps = 200; // in the list

  /** @type {{run: any, path: CriticalPath, focus: Period} | undefined} */
  let marked;
  /** @type {WeakMap<object, Map<string, CriticalPath | null>>} */
  const known = new WeakMap();

  /**
   * Returns the path of a run that has a name, or null. A recording has at most one.
   * @param {any} run
   * @param {string} name
   * @returns {Promise<CriticalPath | null>}
   */
  async function find(run, name) {
    if (!run.recording.live) return run.recordedPath?.name === name ? run.recordedPath : null;
    const paths = known.get(run) ?? new Map();
    known.set(run, paths);
    if (!paths.has(name)) {
      const link = play.address.join(play.address.split(run.recording.link).base, "", name);
      paths.set(name, await play.call("path", { link }));
    }
    return paths.get(name);
  }

  /** Returns the marked path of a run. @param {any} run */
  const of = (run) => (run && marked?.run === run ? marked?.path : undefined);

  /**
   * Looks for the marked path in a run that takes the place of its own. A run with other faults may have it too.
   * @param {any} run
   */
  async function findAgain(run) {
    const origin = (/** @type {any} */ r) => r.recording.link.split("?")[0];
    return marked && origin(marked.run) === origin(run) ? find(run, marked.path.name) : null;
  }

  /** Lets the diagram show a period, with some room at both ends. @param {Period} period */
  function zoomTo(period) {
    if (marked) marked.focus = period;
    state.span = 1.14 * (period.end - period.start);
  }

  /** Returns the moment just before a period. @param {Period} period */
  const before = ({ start, end }) => Math.max(start - (end - start) / 25, 0);

  /**
   * Marks a path of a run, or none.
   * @param {any} run
   * @param {CriticalPath | null | undefined} path
   */
  function mark(run, path) {
    if (of(run) === (path ?? undefined) && Boolean(marked) === Boolean(path)) return;
    marked = path ? { run, path, focus: path } : undefined;
    if (path) zoomTo(path);
    else state.span = usualSpan;
    play.redraw();
  }

  function close() {
    mark(state.runs[0], null);
    if (state.name) play.open(""); // this recording has nothing but the path
    else play.keepAddress();
  }

  /** @param {Period} period */
  function goTo(period) {
    play.pause();
    zoomTo(period);
    play.seek(before(period));
  }

  /**
   * Joins consecutive steps of the same part.
   * @param {CriticalPath} path
   * @returns {(Period & {part: string})[]}
   */
  function stretchesOf(path) {
    /** @type {(Period & {part: string})[]} */
    const stretches = [];
    for (const { start, end, part } of path.steps) {
      const last = stretches.at(-1);
      if (last?.part === part) last.end = end;
      else stretches.push({ start, end, part });
    }
    return stretches;
  }

  /**
   * @param {any} run
   * @param {PathStep} step
   */
  function describe(run, step) {
    const machines = [...new Set([step.from, step.to])].filter((machine) => machine >= 0);
    return [step.part, machines.map(run.name).join(" → "), step.detail].filter(Boolean).join(", ");
  }

  /**
   * @param {CriticalPath} path
   * @param {PathPart} part
   */
  function partButton(path, part) {
    const own = stretchesOf(path).filter((stretch) => stretch.part === part.name);
    const longest = own.reduce((a, b) => (b.end - b.start > a.end - a.start ? b : a));
    const button = play.button("", () => goTo(longest), { class: "part", title: "Zoom in on this latency component" });
    button.append(play.swatch(part.fill), play.make("span", {}, part.name), play.make("b", {}, play.short(part.time)));
    return button;
  }

  /**
   * @param {any} run
   * @param {CriticalPath} path
   */
  function listSteps(run, path) {
    const items = path.steps.slice(0, mostSteps).map((step) => {
      const go = () => {
        play.pause();
        play.seek(step.start);
      };
      const button = play.button("", go, { class: "part" });
      button.append(play.make("span", {}, describe(run, step)), play.make("b", {}, play.short(step.end - step.start)));
      return play.make("li", {}, button);
    });
    const others = path.steps.length - items.length;
    if (others > 0) items.push(play.make("li", { class: "note" }, `and ${others} more`));
    play.find("#path-steps ol").replaceChildren(...items);
    play.setText(play.find("#path-steps summary"), path.steps.length > 1 ? `${path.steps.length} steps` : "1 step");
  }

  /** @type {CriticalPath | undefined} */
  let listed;
  play.draws(() => {
    const [run] = state.runs;
    const path = of(run);
    if (path === listed) return;
    listed = path;
    document.documentElement.classList.toggle("has-path", Boolean(path));
    play.find("#path").hidden = !path;
    if (!path) return;
    play.setText(play.find("#path-whole span"), path.title);
    play.setText(play.find("#path-whole b"), play.short(path.end - path.start));
    play.fill(play.find("#path-parts"), path.parts.map((part) => partButton(path, part)));
    listSteps(run, path);
  });

  play.find("#path-whole").addEventListener("click", () => marked && goTo(marked.path));
  play.find("#path-close").addEventListener("click", close);
  play.path = { find, findAgain, of, mark, before, stretchesOf, describe, focus: () => marked?.focus };
})();
