"use strict";
// Where the boxes and links of a service go. Messages flow from left to right, or downwards in a narrow picture.
// The size of a box doesn't depend on its items, so nothing jumps while messages come and go.

/** @typedef {[number, number]} ServicePoint */
/**
 * @typedef {object} ServiceFrame
 * @property {ServiceBox} box
 * @property {number} x
 * @property {number} y
 * @property {number} w
 * @property {number} h
 * @property {number} head the height of the title and the note
 * @property {number} lines for items or bindings
 * @property {boolean} [first] whether it is in the first row of its tier, and
 * @property {boolean} [last] in the last one, in a narrow picture
 */
/** @typedef {{frames: Map<string, ServiceFrame>, width: number, height: number, down: boolean, left: ServiceBox[]}} ServiceLayout */
(() => {
  const sizes = play.serviceSizes = { pad: 9, title: 13, note: 11, line: 27, binding: 19, done: 27, marks: 16, gauge: 8 };
  /** @type {Record<string, number>} */
  const weights = { process: 1, router: 0.88, queue: 1.25, log: 2.7 };
  const margin = 8, between = 12;

  /** @type {(scene: ServiceScene, box: ServiceBox, w: number, rows: number) => ServiceFrame} */
  function measure(scene, box, w, rows) {
    const fits = !box.note || play.textWidth(box.title, sizes.title, true) + play.textWidth(box.note, sizes.note) + 6 + 2 * sizes.pad <= w, head = fits ? 28 : 40;
    let lines = scene.ladder ? 3 - Number(box.column > 1) : box.column ? rows : 1, body = lines * sizes.line + (scene.ladder ? 0 : lines - 1) * sizes.gauge + (box.column > 1 ? sizes.done : 0) + 4;
    if (box.shape === "queue") body = lines * sizes.line + (lines - 1) * sizes.gauge + 13;
    if (box.shape === "router") {
      lines = scene.link.filter((l) => l.from === box.id).length;
      body = lines * sizes.binding + 6;
    }
    if (box.shape === "log") {
      lines = Math.max(scene.box.filter((row) => row.parent === box.id).length, 1);
      body = lines * sizes.line + (scene.mark.some((m) => m.box === box.id && m.limit) ? 3 : 2) * sizes.marks;
    }
    return { box, x: 0, y: 0, w, h: head + body, head, lines };
  }

  /** @type {(frames: ServiceFrame[]) => number} */
  const stacked = (frames) => frames.reduce((sum, f) => sum + f.h + between, -between);

  /** @type {(scene: ServiceScene, columns: ServiceBox[][], width: number, rows: number) => ServiceFrame[]} */
  function across(scene, columns, width, rows) {
    const shares = columns.map((boxes) => Math.max(...boxes.map((b) => weights[b.shape]))), all = shares.reduce((a, b) => a + b, 0), gaps = Math.max(columns.length - 1, 1);
    const unit = Math.min((width - 2 * margin - gaps * Math.max(width * 0.08, 52)) / all, 175), gap = Math.min((width - 2 * margin - unit * all) / gaps, 130);
    const frames = columns.map((boxes, i) => boxes.map((box) => measure(scene, box, unit * shares[i], rows))), tall = Math.max(...frames.map(stacked));
    let x = (width - unit * all - gap * (columns.length - 1)) / 2;
    for (const column of frames) {
      const spread = column.length > 1 ? Math.min((tall - stacked(column)) / (column.length - 1), 16) : 0;
      let y = margin + (tall - stacked(column) - spread * (column.length - 1)) / 2;
      for (const f of column) { Object.assign(f, { x, y }); y += f.h + between + spread; }
      x += column[0].w + gap;
    }
    return frames.flat();
  }

  /** @type {(scene: ServiceScene, columns: ServiceBox[][], width: number, rows: number) => ServiceFrame[]} */
  function downwards(scene, columns, width, rows) {
    let y = margin;
    return columns.flatMap((boxes) => {
      const log = boxes.some((b) => b.shape === "log"), across = log ? 1 : Math.min(boxes.length, boxes.length === 4 ? 2 : 3), room = width - (boxes.length > across ? 40 : 2 * margin);
      const w = Math.min((room - (across - 1) * margin) / across, log ? room : 180), frames = boxes.map((box) => measure(scene, box, w, rows));
      for (let i = 0; i < frames.length; i += across) {
        const row = frames.slice(i, i + across), x = (width - row.length * (w + margin) + margin) / 2;
        row.forEach((f, n) => Object.assign(f, { x: x + n * (w + margin), y, first: i === 0, last: i + across >= frames.length }));
        y += Math.max(...row.map((f) => f.h)) + between;
      }
      y += 26;
      return frames;
    });
  }

  /** Gives each box a lane of the sequence diagram. Without room for all, the last column shows the box that acted last.
   * @type {(scene: ServiceScene, columns: ServiceBox[][], width: number) => ServiceFrame[]} */
  function lanes(scene, columns, width) {
    let boxes = columns.flat();
    if (width / boxes.length < 120) {
      const last = columns[columns.length - 1], acted = [...scene.past, scene.step].flatMap((s) => s.route ?? []).findLast((id) => last.some((b) => b.id === id));
      boxes = [...columns.slice(0, -1).flat(), last.find((b) => b.id === acted) ?? last[0]];
    }
    const lane = Math.min((width - margin) / boxes.length, 270), w = Math.min(lane - 6, 196);
    const frames = boxes.map((box, i) => ({ ...measure(scene, box, w, 1), x: width / 2 + (i - (boxes.length - 1) / 2) * lane - w / 2, y: margin }));
    return frames.map((f) => ({ ...f, h: Math.max(...frames.map((other) => other.h)) }));
  }

  /** Lays a scene out, with a number of rows for the items of queues and consumers. @type {(scene: ServiceScene, width: number, rows?: number) => ServiceLayout} */
  play.layOutService = (scene, width, rows = 1) => {
    const boxes = scene.box.filter((b) => !b.parent && b.shape !== "below"), down = width < 560 && !scene.ladder;
    const columns = [...new Set(boxes.map((b) => b.column))].map((column) => boxes.filter((b) => b.column === column));
    const placed = (scene.ladder ? lanes : down ? downwards : across)(scene, columns, width, rows), frames = new Map(placed.map((f) => [f.box.id, f]));
    for (const f of placed) {
      const top = f.y + f.h - 2 * sizes.marks - f.lines * sizes.line;
      scene.box.filter((row) => row.parent === f.box.id).forEach((box, i) => frames.set(box.id, { ...f, box, y: top + i * sizes.line, h: sizes.line }));
    }
    const height = Math.max(...placed.map((f) => f.y + f.h), 0) + margin + (scene.ladder ? 230 : 0);
    return { frames, width, height, down, left: scene.box.filter((b) => !frames.has(b.id)) };
  };

  /** @type {(a: ServicePoint, b: ServicePoint, c: ServicePoint, d: ServicePoint) => ServicePoint[]} */
  const curve = (a, b, c, d) => Array.from({ length: 21 }, (_, i) => {
    const t = i / 20, s = 1 - t, at = (/** @type {number} */ k) => s ** 3 * a[k] + 3 * s * s * t * b[k] + 3 * s * t * t * c[k] + t ** 3 * d[k];
    return [at(0), at(1)];
  });

  /** Returns the way from one box to another, or nothing. The way of a router begins at one of its lines.
   * @type {(layout: ServiceLayout, from: string, to: string, line?: number) => ServicePoint[]} */
  play.servicePath = (layout, from, to, line = -1) => {
    const a = layout.frames.get(from), b = layout.frames.get(to);
    if (!a || !b || a === b) return [];
    if (a.x === b.x && (!layout.down || a.box.parent || !a.last || !b.first) && tier(layout, a) === tier(layout, b)) { // a detour on the right
      const x = a.x + a.w, low = (/** @type {ServiceFrame} */ f) => f.y + f.h - 14;
      return curve([x, low(a)], [x + 26, low(a)], [x + 26, low(b)], [x, low(b)]);
    }
    if (tier(layout, a) > tier(layout, b)) return play.servicePath(layout, to, from).reverse();
    if (!layout.down) {
      const y = line < 0 ? a.y + a.h / 2 : a.y + a.head + (line + 0.5) * sizes.binding, middle = (a.x + a.w + b.x) / 2;
      return curve([a.x + a.w, y], [middle, y], [middle, b.y + b.h / 2], [b.x, b.y + b.h / 2]);
    }
    const [top, bottom] = [a, b].map((f) => layout.frames.get(f.box.parent ?? "") ?? f), [ax, bx] = [a.x + a.w / 2, b.x + b.w / 2], y = top.y + top.h;
    if (tier(layout, a) === tier(layout, b)) return curve([ax + 20, y], [ax + 20, y + 20], [bx + 20, y + 20], [bx + 20, bottom.y + bottom.h]);
    // A way passes the other rows of a tier at the edge of the picture.
    const right = layout.width - 8, gap = bottom.y - 19;
    if (!b.first) return [[ax, y], [ax, y + 19], [8, y + 19], [8, b.y + b.h / 2], [b.x, b.y + b.h / 2]];
    if (!a.last) return [[a.x + a.w, a.y + a.h / 2], [right, a.y + a.h / 2], [right, gap], [bx, gap], [bx, bottom.y]];
    return curve([ax, y], [ax, gap], [bx, gap], [bx, bottom.y]);
  };

  /** @type {(layout: ServiceLayout, f: ServiceFrame) => number} */
  const tier = (layout, f) => (layout.frames.get(f.box.parent ?? "") ?? f).box.column;
})();
