"use strict";
// Draws the figures of backlog.js: where the messages are at one moment, and two plots over time.
// The types are those of backlog.go in package play.

/**
 * @typedef {{blocked: number, queued: number, busy: number[], done: number, dropped: number, refused: number}} BacklogSample
 * @typedef {{duration: number, samples: BacklogSample[], waits: {began: number, waited: number}[], meanWait: number}} Backlog
 * @typedef {{x: (seconds: number) => number, y: (value: number) => number}} BacklogScales
 */
(() => {
  /** @type {(parent: Element, tag: string, attributes: Record<string, string | number>, text?: string) => void} */
  function add(parent, tag, attributes, text = "") {
    const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
    element.textContent = text;
    parent.append(element);
  }

  /** Empties a picture, and returns its width. Its unit is one pixel, so text keeps its size on a phone.
   * @type {(svg: SVGElement, height: number) => number} */
  function clear(svg, height) {
    svg.replaceChildren();
    svg.style.height = `${height}px`;
    return svg.clientWidth;
  }

  const cell = 13; // of a message, with its gap
  const top = 22;
  const boxHeight = 48;
  const queueRows = 3;
  const firstConsumer = 2; // the number of its client

  /** @type {(svg: SVGElement, x: number, y: number) => void} */
  const drawMessage = (svg, x, y) => add(svg, "rect", { class: "message", x, y, width: cell - 3, height: cell - 3, rx: 2 });

  /** @type {(svg: SVGElement, from: number, to: number) => void} */
  function drawArrow(svg, from, to) {
    add(svg, "path", { class: "arrow", d: `M${from + 3},${top + boxHeight / 2} H${to - 4} m-5,-4 l5,4 l-5,4` });
  }

  /** Draws the messages from the right, where they leave. @type {(svg: SVGElement, count: number, x: number, width: number) => void} */
  function drawQueue(svg, count, x, width) {
    const room = queueRows * Math.floor((width - 8) / cell);
    add(svg, "rect", { class: "box", x, y: top, width, height: boxHeight, rx: 6 });
    for (let i = 0; i < Math.min(count, room); i++) {
      drawMessage(svg, x + width - 2 - cell * (1 + Math.floor(i / queueRows)), top + 6 + cell * (i % queueRows));
    }
  }

  /** @type {(svg: SVGElement, now: BacklogSample, consumers: number, away: boolean, middle: number) => void} */
  function drawConsumers(svg, now, consumers, away, middle) {
    const pitch = 25;
    const columns = Math.ceil(consumers / 2);
    const rows = Math.min(consumers, 2);
    for (let i = 0; i < consumers; i++) {
      const cx = middle + pitch * (Math.floor(i / 2) - (columns - 1) / 2);
      const cy = top + boxHeight / 2 + pitch * (i % 2 - (rows - 1) / 2);
      add(svg, "circle", { class: away && i === 0 ? "consumer away" : "consumer", cx, cy, r: 11 });
      if (now.busy.includes(firstConsumer + i)) drawMessage(svg, cx - 5, cy - 5);
    }
  }

  /** Draws the producer, the queue and the consumers.
   * @type {(svg: SVGElement, now: BacklogSample, setup: {consumers: number, away: boolean, limit: number}) => void} */
  function drawFlow(svg, now, { consumers, away, limit }) {
    const width = clear(svg, 98);
    const side = 72;
    const widest = width - 2 * (side + Math.max(width * 0.06, 20));
    const queueWidth = Math.min(widest, 8 + cell * Math.ceil(limit / queueRows));
    const gap = (width - queueWidth) / 2 - side;
    /** @type {(x: number, title: string, note: string, style?: string) => void} */
    const label = (x, title, note, style = "") => {
      add(svg, "text", { class: "title middle", x, y: 14 }, title);
      add(svg, "text", { class: `middle ${style}`, x, y: top + boxHeight + 16 }, note);
    };

    add(svg, "rect", { class: "box", x: 0, y: top, width: side, height: boxHeight, rx: 6 });
    const made = now.blocked + now.queued + now.busy.length + now.done + now.dropped + now.refused;
    add(svg, "text", { class: "middle", x: side / 2, y: top + boxHeight / 2 + 4 }, `${made} total`);
    // A single message is usually only on its way to the queue.
    const heldBack = now.refused ? `${now.refused} rejected` : now.blocked > 1 ? `${now.blocked} blocked` : "";
    label(side / 2, "Producer", heldBack, "blocked");

    drawArrow(svg, side, side + gap);
    drawQueue(svg, now.queued, side + gap, queueWidth);
    label(width / 2, "Queue", `${now.queued} waiting${now.dropped ? `, ${now.dropped} dropped` : ""}`);

    drawArrow(svg, width - side - gap, width - side + 8);
    drawConsumers(svg, now, consumers, away, width - side / 2);
    label(width - side / 2, consumers > 1 ? "Consumers" : "Consumer", away ? "paused" : `${now.done} done`);
  }

  /** Returns the lowest round number that is at least a value, and has a round half. @param {number} value */
  function roundUp(value) {
    const power = 10 ** Math.floor(Math.log10(value));
    return power * ([1, 2, 3, 4, 6, 8].find((digit) => digit * power >= value) ?? 10);
  }

  const plotHeight = 140;
  const plotTop = 26;
  const plotBottom = plotHeight - 22;

  /** @type {(svg: SVGElement, title: string, duration: number, highest: number) => BacklogScales} */
  function drawAxes(svg, title, duration, highest) {
    const left = 32;
    const right = clear(svg, plotHeight) - 12;
    const most = roundUp(highest);
    /** @type {BacklogScales} */
    const scales = {
      x: (seconds) => left + (right - left) * seconds / duration,
      y: (value) => plotBottom - (plotBottom - plotTop) * value / most,
    };
    svg.setAttribute("aria-label", `${title} over time`);
    add(svg, "text", { class: "title", x: 0, y: 14 }, title);
    for (const value of [0, most / 2, most]) {
      add(svg, "line", { class: "grid", x1: left, x2: right, y1: scales.y(value), y2: scales.y(value) });
      add(svg, "text", { class: "end", x: left - 5, y: scales.y(value) + 4 }, String(value));
    }
    for (let seconds = 0; seconds <= duration; seconds += 10) {
      add(svg, "text", { class: "middle", x: scales.x(seconds), y: plotBottom + 16 }, `${seconds} s`);
    }
    return scales;
  }

  /** @type {(svg: SVGElement, run: Backlog) => BacklogScales} */
  function drawBacklog(svg, run) {
    const highest = Math.max(20, ...run.samples.map((s) => s.queued + s.blocked));
    const scales = drawAxes(svg, "Backlog (messages)", run.duration, highest);
    /** @type {(style: string, count: (s: BacklogSample) => number) => void} */
    const area = (style, count) => {
      const points = run.samples.map((s, i) => `${scales.x(run.duration * i / (run.samples.length - 1))},${scales.y(count(s))}`);
      add(svg, "path", { class: style, d: `M${scales.x(0)},${plotBottom} L${points.join(" ")} V${plotBottom} Z` });
    };
    if (run.samples.some((s) => s.blocked > 5)) {
      area("blocked", (s) => s.queued + s.blocked);
      add(svg, "text", { class: "blocked", x: scales.x(0) + 6, y: plotTop + 16 }, "blocked at the producer");
    }
    area("queued", (s) => s.queued);
    return scales;
  }

  /** Draws a dot for each message, at the time when its work begins. @type {(svg: SVGElement, run: Backlog) => void} */
  function drawWaits(svg, run) {
    const highest = Math.max(2, ...run.waits.map((w) => w.waited));
    const { x, y } = drawAxes(svg, "Wait time (s)", run.duration, highest);
    add(svg, "path", { class: "waits", d: run.waits.map((w) => `M${x(w.began)},${y(w.waited)}h0`).join("") });
  }

  /** Draws both plots, and returns a function that marks a time in them.
   * @type {(plots: SVGElement[], run: Backlog) => (seconds: number) => void} */
  function drawPlots(plots, run) {
    const { x } = drawBacklog(plots[0], run);
    drawWaits(plots[1], run);
    for (const svg of plots) add(svg, "path", { class: "now" });
    return (seconds) => {
      for (const svg of plots) svg.lastElementChild?.setAttribute("d", `M${x(seconds)},${plotTop} V${plotBottom}`);
    };
  }

  play.backlog = { drawFlow, drawPlots };
})();
