"use strict";
// The logs, as Figures 6 to 8 of the Raft paper draw them: a row for each server and a box for each entry,
// with its term and command. Below the boxes is what the leader knows about each follower.
(() => {
  const { clamp } = play.geometry;
  const minColumns = 3, maxFontSize = 26;
  const namesWidth = 3.6; // in multiples of the font size

  /** Returns the font size of commands. @param {number} size */
  const smallFont = (size) => Math.max(size * 0.8, 10);

  /** @type {(s: SceneServer, index: number) => LogEntry | null} */
  const entryOf = (s, index) => (index >= s.first && index <= s.last ? s.entry(index) : null);

  /**
   * Returns the first index at which the logs differ, or else the one after the shortest log.
   * @param {SceneServer[]} logs
   */
  function firstDifference(logs) {
    const shortest = Math.min(...logs.map((s) => s.last));
    for (let i = Math.max(Math.min(...logs.map((s) => s.committed)), shortest - 48) + 1; i <= shortest; i++) {
      const known = logs.flatMap((s) => { const e = entryOf(s, i); return e ? [{ ...e, open: i > s.committed }] : []; });
      // Paxos may choose the same value in several ballots.
      if (known.some((e) => e.text !== known[0].text || (e.term && known[0].term && e.term !== known[0].term && e.open))) return i;
    }
    return shortest + 1;
  }

  /**
   * Returns the indexes to show. If the end of the logs is far from where they differ, 0 stands for those between.
   * @type {(logs: SceneServer[], count: number) => number[]}
   */
  play.logColumns = (logs, count) => {
    const range = (/** @type {number} */ from, /** @type {number} */ length) => Array.from({ length }, (_, i) => from + i);
    const end = Math.max(...logs.map((s) => s.last), 0) + 1, low = Math.max(end - count + 1, 1), from = Math.max(logs.length ? firstDifference(logs) - 1 : 1, 1);
    if (from >= low) return range(low, count);
    const head = Math.ceil((count - 1) / 2), tail = count - 1 - head;
    return tail < 2 ? range(from, count) : [...range(from, head), 0, ...range(end - tail + 1, tail)];
  };

  /** @type {(pen: any, x: number, y: number, size: number) => void} */
  const drawMatch = (pen, x, y, size) => pen.circle(x, y, size * 0.25, { fill: play.colour("good") });
  /** @type {typeof drawMatch} */
  const drawNext = (pen, x, y, size) => pen.line([[x, y - size * 0.3], [x + size * 0.33, y + size * 0.25], [x - size * 0.33, y + size * 0.25]], { fill: play.colour("ink") });

  /** @type {(state: string, term?: string) => object} */
  const styleOf = (state, term = "") => ({
    committed: { fill: play.termColour(term), stroke: play.colour("ink"), width: 1.75, round: 3 },
    open: { fill: play.termColour(term), stroke: play.colour("muted"), width: 1.25, dash: [4, 3], round: 3 },
    stored: { fill: play.termColour(term), alpha: 0.65, round: 3 }, // a solid border would mean committed
    unsynced: { stroke: play.colour("bad"), width: 1.25, dash: [1.5, 3], round: 3 },
  })[state] || {};

  /**
   * Returns the term that selects an entry's colour. A value that a server has learned without its ballot
   * has the colour of the same value on another server, so that it does not look like a disagreement.
   * @type {(servers: SceneServer[], entry: LogEntry, index: number) => string}
   */
  function colourTerm(servers, entry, index) {
    if (entry.term) return entry.term;
    const terms = servers.flatMap((s) => {
      const other = entryOf(s, index);
      return other?.text === entry.text ? [other.term] : [];
    });
    return terms.sort((a, b) => b.localeCompare(a, "en", { numeric: true }))[0];
  }

  /** @type {(pen: any, scene: Scene, s: SceneServer, index: number, box: number[], size: number) => void} */
  function drawEntry(pen, { servers, words }, s, index, [x, y, width, height], size) {
    const entry = entryOf(s, index), middle = x + width / 2, max = width - 5, fill = play.colour(s.up ? "ink" : "muted");
    if (!entry || !(entry.text || entry.term)) {
      pen.box(x, y, width, height, { fill: play.colour("ground"), alpha: index > s.last ? 0.55 : 1, round: 3 });
      if (index < s.first && width > 27) pen.text(middle, y + height / 2 + size * 0.3, width > size * 3.6 ? "snapshot" : "snap", { fill: play.colour("muted"), size: size * 0.8, align: "middle", max });
      return;
    }
    const state = s.up ? (index <= s.committed ? "committed" : "open") : index <= s.stored ? "stored" : "unsynced", small = smallFont(size);
    pen.box(x, y, width, height, styleOf(state, colourTerm(servers, entry, index)));
    const isLearned = !entry.term && words.term && play.shows("terms");
    if (isLearned && hasTwoLines(height, size) && play.textWidth("learned", small) <= max) {
      pen.text(middle, y + height / 2 - size * 0.1, "learned", { fill: play.colour("muted"), size: small, align: "middle", max });
      pen.text(middle, y + height / 2 + small * 1.02, entry.text, { fill, size: small, align: "middle", max });
      return;
    }
    const both = entry.term && entry.text && hasTwoLines(height, size) && play.textWidth(entry.text, small * 0.9) <= max;
    const halves = entry.text.split("->"); // a change, such as a joint configuration
    if (!both && halves.length === 2 && height > small * 2) {
      const fitting = Math.min(small, (height - 4) / 2.2), style = { fill, size: fitting, align: "middle", max };
      if (play.textWidth(entry.text, fitting) <= max) pen.text(middle, y + height / 2 + small * 0.36, entry.text, { ...style, size: small });
      else halves.forEach((half, i) => pen.text(middle, y + height / 2 + fitting * (i * 1.15 - 0.25), half, style));
      return;
    }
    const line = `${entry.term}: ${entry.text}`;
    if (!both && entry.term && entry.text && play.textWidth(line, small) <= max) {
      pen.text(middle, y + height / 2 + small * 0.36, line, { fill, size: small, align: "middle", max });
      return;
    }
    if (both) pen.text(middle, y + height / 2 + small * 1.02, entry.text, { fill, size: small, align: "middle", max });
    pen.text(middle, y + height / 2 + size * (both ? -0.1 : 0.36), entry.term || entry.text, { fill, size: entry.term || !play.shows("terms") ? size * 1.05 : small, bold: Boolean(entry.term), align: "middle", max });
  }

  /** @type {(pen: any, scene: Scene, size: number, leader?: SceneServer) => KeyItem[]} */
  function keyOf(pen, { servers, words }, size, leader) {
    /** @type {(text: string, state: string) => KeyItem} */
    const box = (text, state) => ({ text, draw: (x, y) => pen.box(x - size / 2, y - size / 2, size, size, styleOf(state)) });
    /** @type {KeyItem[]} */
    const key = [box(words.committed, "committed"), box(`not known to be ${words.committed}`, "open")];
    if (servers.some((s) => !s.up && s.last > s.stored)) key.push(box("may be lost", "unsynced"));
    const hasProgress = leader?.followers.length && play.shows("progress");
    if (hasProgress) key.push({ text: `${leader.name}'s ${words.match}`, draw: (x, y) => drawMatch(pen, x, y, size * 1.2) });
    if (hasProgress && words.next) key.push({ text: words.next, draw: (x, y) => drawNext(pen, x, y, size * 1.2) });
    return words.term && play.shows("terms") ? [...key, { text: words.term }] : key;
  }

  /** @type {(logs: SceneServer[], count?: number) => LogEntry[]} */
  const lastEntries = (logs, count = 3) => logs.flatMap((s) => [...Array(count).keys()].map((back) => entryOf(s, s.last - back) || { term: "1", text: "" }));
  /** @type {(entries: LogEntry[], size: number) => number} */
  const boxWidth = (entries, size) => clamp(Math.ceil(Math.max(...entries.map((e) => play.textWidth(e.text, size * 0.8)), 0) / size) + 0.6, 3.2, 7) * size;
  /** @type {(width: number, height: number, scene: Scene) => number} */
  const fontSize = (width, height, { servers }) => clamp(Math.min(height / (servers.length + 0.5) * 0.25, width * 0.042), 11, maxFontSize);

  /** Reports whether a box is tall enough to show a command below its term. @type {(height: number, size: number) => boolean} */
  const hasTwoLines = (height, size) => height > size + smallFont(size) + 4;

  /**
   * Returns the width of the boxes. They show their commands, unless that would hide a part of a short log, or
   * leave too few columns of a long log. A box without a term always shows its command.
   * @type {(logs: SceneServer[], room: number, height: number, size: number) => number}
   */
  function columnWidth(logs, room, height, size) {
    const minWithCommands = 4, minWidth = 24, maxShortLog = 13, padding = 9;
    const last = lastEntries(logs), small = smallFont(size), usual = boxWidth(last, size);
    if (last.some((e) => e.text && !e.term)) return usual;
    const widthOf = (/** @type {LogEntry} */ e) => (hasTwoLines(height, size) ? play.textWidth(e.text, small * 0.9) : play.textWidth(`${e.term}: ${e.text}`, small));
    // Many entries determine the width, so that it rarely changes during playback.
    const needed = Math.max(...lastEntries(logs, maxShortLog).map(widthOf), size * 2) + padding;
    const wanted = Math.max(usual, Math.min(needed, 7 * size));
    const end = Math.max(...logs.map((s) => s.last), 0), whole = Math.min(room / (end + 1), wanted);
    if (end <= maxShortLog && whole >= minWidth) return whole;
    const columns = Math.floor(room / needed);
    return columns >= minWithCommands ? Math.min(room / Math.min(columns, minWithCommands + 1), wanted) : size * 2.8;
  }

  /** Returns the width that the logs need to show every index legibly. @type {(scene: Scene, size: number) => number} */
  function minLogsWidth({ servers }, size) {
    const logs = servers.filter((s) => s.first), last = lastEntries(logs);
    const columns = Math.max(...logs.map((s) => s.last + 1), minColumns);
    const termless = last.some((e) => e.text && !e.term); // only a box with a term may omit its command
    return namesWidth * size + 4 + columns * boxWidth(last, size) * (termless ? 1 : 0.9);
  }

  /**
   * Returns the size at which drawLogs shows every index in the largest font.
   * @type {(scene: Scene) => {width: number, height: number}}
   */
  play.completeLogsSize = ({ servers }) => {
    const minWidth = 720, keyHeight = 90, logs = servers.filter((s) => s.first);
    const columns = Math.max(...logs.map((s) => s.last + 1), minColumns);
    const width = (namesWidth + 1) * maxFontSize + columns * boxWidth(lastEntries(logs), maxFontSize);
    return { width: Math.ceil(Math.max(width, minWidth)), height: (servers.length + 0.5) * 4 * maxFontSize + keyHeight };
  };

  /**
   * Places the key below the logs or, in a low picture such as a phone's, beside them. A key never displaces
   * entries, so it is omitted if neither position has space. Returns the size that remains for the logs.
   * @type {(pen: any, width: number, height: number, scene: Scene, leader?: SceneServer) => {width: number, height: number, drawKey?: () => void}}
   */
  function placeKey(pen, width, height, scene, leader) {
    const { servers } = scene, small = play.keySize(width, height), items = keyOf(pen, scene, small, leader);
    const column = play.keyColumnSize(items, small), left = width - column.width;
    const fitsBelow = height > servers.length * 40;
    const fitsBeside = column.height <= height && minLogsWidth(scene, fontSize(left, height, scene)) <= left;
    const isLow = height < 180 || !fitsBelow;
    if (isLow && fitsBeside) {
      const rows = items.map((item) => [item]);
      const drawKey = () => play.drawKey(pen, rows, column.width, (height - column.height) / 2, small, left + small);
      return { width: left, height, drawKey };
    }
    if (!fitsBelow) return { width, height };
    const font = play.fitKey(items, width, small), rows = play.keyRows(items, width, font);
    const top = height - (Math.max(rows.length, width < small * 30 ? 3 : 2) * 1.45 + 0.5) * small;
    const drawKey = () => play.drawKey(pen, rows, width, top + small * 0.4, font, 2);
    return { width, height: top, drawKey };
  }

  /**
   * Draws the logs, and returns a function that finds the server and the index at a point.
   * @type {(pen: any, width: number, height: number, scene: Scene, selected?: Selected) => (x: number, y: number) => number[]}
   */
  play.drawLogs = (pen, width, height, scene, selected = { kind: "none" }) => {
    const { servers } = scene, logs = servers.filter((s) => s.first), muted = play.colour("muted");
    const leaders = play.leaders(scene), leader = servers[leaders.includes(selected.server) ? selected.server : leaders[0]];
    const grid = placeKey(pen, width, height, scene, leader);
    const size = fontSize(grid.width, grid.height, scene), names = size * namesWidth, header = size * 1.6;
    const row = Math.min((grid.height - header) / servers.length, size * 4.2), high = row - Math.min(size * 1.15, row * 0.34), top = header + (grid.height - header - row * servers.length) / 2;
    const room = grid.width - names - 4, wide = columnWidth(logs, room, high, size);
    // The grid ends with the first free index, but is never so narrow that it stops looking like a log.
    const needed = Math.max(...logs.map((s) => s.last + 1), minColumns), fitting = Math.max(Math.floor(room / wide + 0.01), 1);
    const columns = play.logColumns(logs, Math.min(needed, fitting)), left = (/** @type {number} */ index) => names + columns.indexOf(index) * wide;

    pen.text(4, top - size * 0.6, scene.words.entry === "entry" ? "index" : scene.words.entry, { fill: muted, size: size * 0.85 });
    for (const i of columns) pen.text(left(i) + wide / 2, top - size * 0.6, i ? String(i) : "⋯", { fill: muted, size: size * 0.85, align: "middle", max: wide - 3 });
    servers.forEach((s, m) => {
      const y = top + m * row, chosen = selected.kind === "server" && selected.server === m, note = high < size * 2.1 ? "" : !s.up ? (s.first ? "on disk" : "down") : leaders.includes(m) ? s.role : "";
      const around = Math.min((row - high) / 4, 3.5);
      if (leaders.includes(m) || chosen) pen.box(1, y - around, names + columns.length * wide + 1, high + 2 * around, { stroke: play.colour(chosen ? "accent" : "ink"), width: 1.5, round: 6 });
      pen.text(6, y + high / 2 + size * (note ? -0.1 : 0.38), s.name, { fill: play.colour(s.up ? "ink" : "bad"), size: size * 1.1, bold: true });
      if (note) pen.text(6, y + high / 2 + size * 0.85, note, { fill: muted, size: Math.max(size * 0.75, 10), max: names - 6 });
      for (const i of columns) if (i && s.first) drawEntry(pen, scene, s, i, [left(i) + 1.5, y, wide - 3, high], size);
      const progress = play.shows("progress") ? leader?.followers.find((f) => f.server === m) : undefined, lane = y + high + Math.min(size * 0.45, (row - high) / 2);
      if (progress?.match && columns.includes(progress.match)) drawMatch(pen, left(progress.match) + wide / 2, lane, size);
      if (progress?.next && columns.includes(progress.next)) drawNext(pen, left(progress.next) + wide / 2, lane, size);
    });
    grid.drawKey?.();
    return (x, y) => [clamp(Math.floor((y - top) / row), 0, servers.length - 1), columns[Math.floor((x - names) / wide)]];
  };

  /** @type {(pen: any, width: number, height: number, run: any, event: number, selected?: Selected) => void} */
  play.drawLogsOf = (pen, width, height, run, event, selected) => play.drawLogs(pen, width, height, play.sceneOf(run, event, run.time(event)), selected);

  /** Describes a log for screen readers. @param {SceneServer} s */
  function describe(s) {
    const terms = Array.from({ length: Math.min(s.last, 12) }, (_, i) => entryOf(s, s.last - i)).reverse().map((e) => e?.term || e?.text || "-");
    const content = s.last ? `${s.last > 12 ? "ends with " : ""}${terms.join(" ")} (${s.last} in total, ${s.up ? `${s.committed} committed` : "on disk"})` : s.up ? "empty" : "down";
    return `${s.name}: ${content}`;
  }

  class LogsView {
    /** @param {(what: Selected) => void} select */
    constructor(select) {
      this.tip = play.make("div", { class: "tip", hidden: true });
      this.canvas = play.make("canvas", {
        role: "img", "aria-label": "Logs", pointerleave: () => { this.tip.hidden = true; },
        click: (/** @type {MouseEvent} */ e) => select({ kind: "server", server: this.find(e.offsetX, e.offsetY)[0] }),
        pointermove: (/** @type {PointerEvent} */ e) => {
          const [m, index] = this.find(e.offsetX, e.offsetY), entry = this.scene && index && entryOf(this.scene.servers[m], index);
          play.showTip(this.tip, e, entry ? entry.text : "");
        },
      });
      this.root = play.make("div", { class: "logs picture" }, this.canvas, this.tip);
      /** @type {(x: number, y: number) => number[]} */
      this.find = () => [0, 0];
      this.look = "";
    }

    /**
     * @param {Scene} scene
     * @param {Selected} selected
     */
    show(scene, selected) {
      if (this.root.hidden === scene.hasLogs) this.root.hidden = !scene.hasLogs;
      const { width, height } = play.sizeOf(this.root);
      if (!width || !height) return;
      this.scene = scene;
      // Most events don't change the picture.
      const look = JSON.stringify([width, height, play.colour("ink"), selected, play.introduced, scene.words, scene.servers.map((s) => [s.up, s.kind, s.first, s.last, s.committed, s.stored, s.followers,
        Array.from({ length: Math.min(s.last, 24) }, (_, i) => entryOf(s, s.last - i))])]);
      if (look === this.look) return;
      this.look = look;
      this.find = play.drawLogs(new play.CanvasPen(this.canvas, width, height), width, height, scene, selected);
      this.canvas.ariaLabel = `Logs. ${scene.servers.map(describe).join(". ")}`;
    }
  }
  play.LogsView = LogsView;

  play.Logs = class extends LogsView {
    /** @param {number} index */
    constructor(index) {
      super((what) => play.select({ ...what, run: index }));
      this.index = index;
    }

    draw() { this.show(play.sceneAt(this.index), play.selectedIn(this.index)); }
  };
})();
