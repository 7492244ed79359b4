"use strict";
// The boxes of a service with their items: processes, routers, queues and logs.

/**
 * @typedef {object} ServiceSheet What one frame is drawn with.
 * @property {any} pen
 * @property {ServiceScene} scene
 * @property {ServiceLayout} layout
 * @property {number} time
 * @property {number} moved how far the step's message has come, from 0 to 1
 * @property {{x: number, y: number, w: number, h: number, message: string}[]} chips where messages were drawn
 */
(() => {
  const { pad, title, note, line, binding, done, marks, gauge: below } = play.serviceSizes, colour = play.colour, high = 22;
  /** @type {(message: string) => number} */
  const chipWidth = (message) => Math.max(play.textWidth(message, 12, true) + 10, 30);
  /** @type {(message: string) => string} */
  const tint = (message) => colour(`term-${Number(/\d{0,6}$/.exec(message)?.[0]) % 5}`);
  /** @type {(sheet: ServiceSheet, machine?: string) => string} */
  const stateOf = (sheet, machine) => sheet.scene.status.find((s) => s.machine === machine)?.state ?? "";

  /** Draws a message. A pending one is leased, or not safe yet.
   * @type {(sheet: ServiceSheet, x: number, y: number, item: {message: string, count?: number}, style?: {w?: number, h?: number, pending?: boolean}) => void} */
  function chip({ pen, scene, chips }, x, y, { message, count = 0 }, { w = chipWidth(message), h = high, pending = false } = {}) {
    const alpha = scene.focus && scene.focus !== message ? 0.35 : 1, current = message === (scene.focus || scene.step.message);
    pen.box(x, y, w, h, { fill: colour("paper"), round: 5 });
    pen.box(x, y, w, h, { fill: tint(message), alpha: pending ? alpha * 0.4 : alpha, round: 5 });
    pen.box(x, y, w, h, { stroke: colour(current ? "ink" : "timer"), width: current ? 1.5 : 1, dash: pending ? [3, 2.5] : [], alpha, round: 5 });
    pen.text(x + w / 2, y + h / 2 + 4, message, { fill: colour("ink"), size: h < high ? 11 : 12, bold: true, align: "middle", alpha, max: w - 4 });
    chips.push({ x, y, w, h, message });
    if (count < 2) return;
    const text = `×${count}`, wide = play.textWidth(text, 9, true) + 5;
    pen.box(x + w + 4 - wide, y - 6, wide, 11, { fill: colour("bad"), round: 5.5, alpha });
    pen.text(x + w + 4 - wide / 2, y + 2.7, text, { fill: colour("paper"), size: 9, bold: true, align: "middle" });
  }

  /** @type {(sheet: ServiceSheet, x: number, y: number, w: number, item: ServiceItem) => void} */
  function gauge({ pen, time }, x, y, w, { since = 0, until = 0 }) {
    const left = Math.min(Math.max((until - time) / Math.max(until - since, 1), 0), 1);
    pen.box(x, y, w, 4, { fill: colour("line"), round: 2 });
    pen.box(x, y, w * left, 4, { fill: colour(left < 0.3 ? "bad" : "accent"), round: 2 });
  }

  /** Lists the items of a box, without one that is still on its way there. @type {(sheet: ServiceSheet, id: string) => ServiceItem[]} */
  function itemsOf({ scene, moved }, id) {
    const { route = [], message, label } = scene.step, awaits = moved < 1 && route.length > 1 && route[1] === id && (!label || scene.ladder);
    return scene.item.filter((item) => item.box === id && !(awaits && item.fresh && item.message === message));
  }

  /** Draws as many items as fit into rows, always with the current one, and counts the others.
   * @type {(sheet: ServiceSheet, items: ServiceItem[], x: number, y: number, w: number, style: {rows?: number, h?: number, backwards?: boolean}) => void} */
  function row(sheet, items, x, y, w, { rows = 1, h = high, backwards = false }) {
    const cell = Math.min(Math.max(...items.map((item) => chipWidth(item.message))), w) + 4, across = Math.max(Math.floor((w + 4) / cell), 1), spare = w - across * cell >= 20, pitch = line + below;
    const shown = items.slice(0, items.length > across * rows && !spare ? Math.max(across * rows - 1, 1) : across * rows);
    const current = items.find((item) => item.message === (sheet.scene.focus || sheet.scene.step.message));
    if (current && !shown.includes(current)) shown[shown.length - 1] = current;
    shown.forEach((item, i) => {
      const left = backwards ? x + w + 4 - (i % across + 1) * cell : x + (i % across) * cell, top = y + Math.floor(i / across) * pitch;
      chip(sheet, left, top, item, { w: cell - 4, h, pending: Boolean(item.until) && backwards });
      if (item.until) gauge(sheet, left, top + h + 2, cell - 4, item);
    });
    const used = (shown.length - (rows - 1) * across) * cell, more = { fill: colour("muted"), size: note, align: backwards ? "end" : "start", max: Math.max(w - used + pad - 2, 12) };
    if (items.length > shown.length) sheet.pen.text(backwards ? x + w - used : x + used, y + (rows - 1) * pitch + h / 2 + 4, `+${items.length - shown.length}`, more);
  }

  /** Draws an item with its note, in two lines if necessary. @type {(sheet: ServiceSheet, item: ServiceItem, x: number, y: number, w: number, bare: boolean) => void} */
  function noted(sheet, item, x, y, w, bare) {
    const left = bare ? x : x + chipWidth(item.message) + 6, max = x + w - left + 4, style = { fill: colour("muted"), size: note, max }, words = (item.note ?? "").split(" ");
    if (!bare) chip(sheet, x, y, item);
    if (item.until) {
      const rest = (item.until - sheet.time) / 1e9, short = rest < 0.995 ? `${Math.ceil(rest * 1000)} ms` : `${rest.toFixed(1)} s`, long = `${item.note} ${short}`;
      const text = rest <= 0 ? `${item.note} expired` : play.textWidth(`${item.note} 000 ms`, 9.5) < max ? long : short;
      sheet.pen.text(left, y + 11, text, { ...style, fill: colour(rest <= 0 ? "bad" : "muted") });
      gauge(sheet, left, y + 16, max - 4, item);
    } else if (words.length < 3 || play.textWidth(words.join(" "), note) <= max) sheet.pen.text(left, y + 15, words.join(" "), style);
    else [words.slice(0, 2), words.slice(2)].forEach((half, i) => sheet.pen.text(left, y + 9 + i * 11.5, half.join(" "), { ...style, size: 10.5 }));
  }

  /** @type {Record<string, (sheet: ServiceSheet, f: ServiceFrame, x: number, y: number, w: number) => void>} */
  const contents = {
    process(sheet, f, x, y, w) {
      const all = itemsOf(sheet, f.box.id), items = all.filter((item) => !item.done), over = all.filter((item) => item.done).reverse();
      const { ladder, focus, step } = sheet.scene, tight = ladder && items.some((item) => w - chipWidth(item.message) < 62), crowded = tight || items.length > f.lines;
      // A ladder is about one message, so a crowded box only counts the others.
      const listed = crowded && ladder ? items.filter((item) => item.message === (focus || step.message)).slice(0, f.lines - 1) : items, more = items.length - listed.length;
      if (crowded && !ladder) row(sheet, items, x, y, w, { rows: f.lines });
      else listed.forEach((item, i) => noted(sheet, item, x, y + i * (ladder ? line : line + below), w, tight));
      if (more) sheet.pen.text(x, y + listed.length * line + 15, `${more} ${listed.length ? "more" : "other"} ${more > 1 ? "entries" : "entry"}`, { fill: colour("muted"), size: note, italic: true, max: w });
      if (!items.length && !stateOf(sheet, f.box.machine)) sheet.pen.text(x, y + 15, f.box.empty ?? "", { fill: colour("muted"), size: note, italic: true, max: w });
      if (!over.length) return;
      const top = f.y + f.h - done + 4, fit = Math.max(Math.floor((w - 10) / (Math.max(...over.map((item) => chipWidth(item.message))) + 4)), 1);
      sheet.pen.line([[x, top + 9], [x + 3.5, top + 12.5], [x + 9, top + 5]], { stroke: colour("good"), width: 2 });
      row(sheet, over.slice(0, fit).reverse(), x + 14, top, w - 14, { h: 17 });
    },

    router({ pen, scene, layout }, f, x, y, w) {
      scene.link.filter((l) => l.from === f.box.id).forEach((l, i) => {
        const text = layout.down ? `${l.label} → ${layout.frames.get(l.to)?.box.title}` : l.label ?? "", middle = y + (i + 0.5) * binding;
        pen.text(layout.down ? x : x + w, middle + 4, text, { fill: colour("ink"), size: 12, align: layout.down ? "start" : "end", max: w + 4 });
        if (!layout.down) pen.circle(f.x + f.w, middle, 2.5, { fill: colour("timer") });
      });
    },

    queue(sheet, f, x, y, w) {
      const items = itemsOf(sheet, f.box.id);
      sheet.pen.box(x - 4, y, w + 8, f.h - f.head - 5, { fill: colour("ground"), round: 6 });
      if (items.length) row(sheet, items, x, y + 5, w, { rows: f.lines, backwards: true });
      else sheet.pen.text(x + w / 2, y + (f.h - f.head) / 2 + 1.5, f.box.empty ?? "", { fill: colour("muted"), size: note, italic: true, align: "middle" });
    },

    log(sheet, f, x, _, w) {
      const { pen, scene } = sheet, own = scene.box.filter((b) => b.parent === f.box.id), rows = own.length ? own : [f.box], items = rows.map((b) => itemsOf(sheet, b.id));
      const positions = scene.mark.filter((m) => m.box === f.box.id).sort((a, b) => a.place - b.place), limit = positions.find((m) => m.limit), all = items.flat();
      const left = x + (own.length ? 66 : 0), widest = Math.max(...all.map((item) => chipWidth(item.message)), 30);
      const count = Math.max(Math.floor((x + w - left) / (widest + 5)), 2), cell = (x + w - left) / count;
      const current = all.find((item) => item.message === (scene.focus || scene.step.message)), end = Math.max(...all.map((item) => item.place + 1), limit?.place ?? 0);
      const start = Math.max(Math.min(end + 1 - count, current?.place ?? Infinity), 0), bottom = f.y + f.h - 2 * marks, top = bottom - f.lines * line;
      const at = (/** @type {number} */ place) => left + Math.min(Math.max(place - start, 0), count) * cell;
      rows.forEach((b, i) => {
        const y = top + i * line, state = stateOf(sheet, b.machine);
        if (own.length) pen.text(x, y + 18, b.title, { fill: colour(state ? "bad" : "ink"), size: 12, bold: true });
        if (own.length) pen.text(x + 21, y + 18, state || b.note || "", { fill: colour(state ? "bad" : b.leads ? "accent" : "muted"), size: note, bold: b.leads, max: 42 });
        for (let n = 0; n < count; n++) pen.box(left + n * cell + 2.5, y + 3, cell - 5, high, { fill: colour("ground"), round: 5 });
        for (const item of items[i]) if (item.place >= start && item.place < start + count) chip(sheet, at(item.place) + 2.5, y + 3, item, { w: cell - 5, pending: item.place >= (limit?.place ?? Infinity) });
        if (state) pen.box(left, y, count * cell, line, { fill: colour("paper"), alpha: 0.55 });
      });
      if (own.length) pen.text(x, bottom + 10, "offset", { fill: colour("muted"), size: 10.5 });
      for (let n = 0; n < count; n++) pen.text(left + (n + 0.5) * cell, bottom + 10, String(start + n), { fill: colour("muted"), size: 10.5, align: "middle", max: cell - 10 });
      let free = x;
      for (const m of positions) {
        const seen = m.place >= start && m.place <= start + count, text = `${m.place < start ? "← " : ""}${m.label}: ${m.place}${m.place > start + count ? " →" : ""}`;
        const wide = play.textWidth(text, note, true), ink = colour(m.limit ? "good" : "accent"), p = at(m.place);
        const from = Math.max(Math.min(p - wide / 2, x + w - wide - (m.limit ? 0 : (wide + 8) * positions.filter((o) => !o.limit && positions.indexOf(o) > positions.indexOf(m)).length)), m.limit ? x : free);
        pen.text(from, m.limit ? top - 5 : bottom + 26, text, { fill: ink, size: note, bold: true, max: x + w - from });
        if (!m.limit) free = from + wide + 8;
        if (seen) pen.line(m.limit ? [[p, top - 1], [p, bottom]] : [[p, bottom + 4], [p + 4.5, bottom + 13], [p - 4.5, bottom + 13]], m.limit ? { stroke: ink, width: 2 } : { fill: ink });
      }
    },
  };

  /** @type {(sheet: ServiceSheet, f: ServiceFrame) => void} */
  play.drawServiceBox = (sheet, f) => {
    const { pen, scene, layout } = sheet, { box, x, y, w, h } = f, state = stateOf(sheet, box.machine), inner = w - 2 * pad, round = box.shape === "router" ? 16 : 9;
    const acts = scene.step.route?.some((id) => (layout.frames.get(id)?.box.parent ?? id) === box.id);
    pen.box(x, y, w, h, { fill: colour(state ? "ground" : "paper"), stroke: colour(state ? "bad" : acts ? "accent" : "timer"), width: acts ? 2 : 1, dash: state ? [5, 4] : [], round });
    pen.text(x + pad, y + 18, box.title, { fill: colour(state ? "muted" : "ink"), size: title, bold: true, max: inner });
    const beside = f.head < 35;
    if (box.note) pen.text(beside ? x + w - pad : x + pad, y + (beside ? 18 : 32), box.note, { fill: colour("muted"), size: note, align: beside ? "end" : "start", max: inner });
    contents[box.shape](sheet, f, x + pad, y + f.head, inner);
    if (!state) return;
    const wide = play.textWidth(state, 10, true) + 12;
    pen.box(x + w - wide - 8, y - 8, wide, 14, { fill: colour("bad"), round: 7 });
    pen.text(x + w - wide / 2 - 8, y + 2.5, state, { fill: colour("paper"), size: 10, bold: true, align: "middle" });
  };
  Object.assign(play, { drawServiceChip: chip, serviceChipWidth: chipWidth });
})();
