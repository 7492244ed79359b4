"use strict";
// What the charts of a study share: SVG elements, scales, axes and the links to runs. The engine has chosen the
// axes: see Panel in internal/study.

/** @typedef {{label: string, log: boolean, min: number, max: number, ticks: number[] | null, names: string[] | null, labels?: string[]}} StudyAxis */
/** @typedef {{name: string, value: number, low: number | null, high: number | null, share: number}} StudyPart */
/**
 * @typedef {object} StudyPoint
 * @property {number} id
 * @property {number} x
 * @property {number | null} y
 * @property {number | null} low
 * @property {number | null} high
 * @property {boolean} atLeast
 * @property {boolean} overloaded
 * @property {boolean} [unstable] whether a percentile has not stabilised, so that it has no error bar
 * @property {boolean} [noUpperBound] whether a percentile has too few samples for an upper confidence bound
 * @property {string} text
 * @property {string} [name] with its protocol and its settings, in a panel of means
 * @property {string[] | null} settings
 * @property {number} [seed] of its run, in a distribution
 * @property {StudyPart[]} [parts]
 * @property {string} [limit] of the throughput
 * @property {{resource: string, percent: number}[]} [busy]
 */
/** @typedef {{name: string, protocol: string, points: StudyPoint[]}} StudyCurve */
/** @typedef {{start: number, end: number, label: string}} StudyShade */
/** @typedef {{heading: string, x: StudyAxis, y: StudyAxis, curves: StudyCurve[], shades?: StudyShade[], height?: number}} StudyPanel only a saved image sets the height */
/** @typedef {(value: number) => number} StudyScale */

(() => {
  // On a phone, a lower chart fits on the first screen together with its title and conclusion.
  const height = matchMedia("(max-width: 520px)").matches ? 260 : 320;
  const margin = { left: 52, right: 24, top: 24, bottom: 48 };
  const arrowLength = 20;

  /**
   * @param {string} tag
   * @param {Record<string, string | number>} attributes
   * @param {...(Node | string)} children
   */
  function shape(tag, attributes, ...children) {
    const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
    element.append(...children);
    return element;
  }

  /**
   * arrow points up from a lower bound. That of an overloaded point has two heads.
   * @param {boolean} overloaded
   * @param {number} x
   * @param {number} y
   */
  function arrow(overloaded, x, y) {
    const tips = overloaded ? [y - arrowLength, y - arrowLength + 6] : [y - arrowLength];
    const heads = tips.map((tip) => `M${x - 5},${tip + 5} l5,-5 l5,5`);
    return shape("path", { class: "bar arrow", fill: "none", d: `M${x},${y} v${-arrowLength} ${heads.join(" ")}` });
  }

  /**
   * openBar returns an error bar without an upper bound, which ends in a solid arrowhead.
   * @param {number} x
   * @param {number} bottom
   * @param {number} top
   */
  function openBar(x, bottom, top) {
    const head = shape("path", { fill: "currentColor", d: `M${x},${top} l-5,9 h10 z` });
    return shape("g", { class: "open" }, shape("path", { class: "bar", d: `M${x},${bottom} V${top + 9}` }), head);
  }

  /**
   * errorBar returns the shapes of a point's confidence interval. The axis may be shorter than a wide interval,
   * whose end is then a dotted line instead of a cap.
   * @type {(point: StudyPoint, x: number, y: StudyScale, axis: {min: number, max: number}, className: string) => SVGElement[]}
   */
  function errorBar(point, x, y, axis, className) {
    if (point.low === null && point.high === null) return [];
    const low = point.low ?? -Infinity;
    const high = point.high ?? Infinity;
    const ends = [{ at: y(low), isClipped: low < axis.min, outwards: 1 }, { at: y(high), isClipped: high > axis.max, outwards: -1 }];
    const caps = ends.filter((end) => !end.isClipped).map(({ at }) => `M${x - 4},${at} h8`);
    const dots = ends.filter((end) => end.isClipped).map(({ at, outwards }) => clippedEnd(x, at, outwards));
    return [shape("path", { class: className, d: `M${x},${y(low)} V${y(high)} ${caps.join(" ")}` }), ...dots];
  }

  /** Returns the dots that continue an error bar beyond the axis. @type {(x: number, y: number, outwards: number) => SVGElement} */
  const clippedEnd = (x, y, outwards) => shape("path", { class: "bar clipped", "stroke-dasharray": "2 3", d: `M${x},${y + 3 * outwards} v${12 * outwards}` });

  /**
   * scale returns the function from a value to a pixel. Values beyond the axis are drawn at its end.
   * @param {{min: number, max: number, log: boolean}} axis
   * @param {number} from
   * @param {number} to
   */
  function scale({ min, max, log }, from, to) {
    const place = log ? Math.log : Number;
    return (/** @type {number} */ value) => {
      if (min === max) return (from + to) / 2;
      const share = (place(Math.min(Math.max(value, min), max)) - place(min)) / (place(max) - place(min));
      return from + share * (to - from);
    };
  }

  /**
   * roundTicks returns round numbers on an axis: 1, 2 or 5 times a power of ten apart.
   * @param {StudyAxis} axis
   */
  function roundTicks({ min, max, log }) {
    const ticks = [];
    if (log) {
      const factors = max / min > 300 ? [1] : [1, 2, 5];
      for (let power = 10 ** Math.floor(Math.log10(min)); power <= max; power *= 10) {
        ticks.push(...factors.map((factor) => factor * power));
      }
      return ticks.filter((tick) => tick >= min && tick <= max);
    }
    const power = 10 ** Math.floor(Math.log10((max - min) / 6));
    const step = power * ([1, 2, 5].find((factor) => (max - min) / (factor * power) <= 7) ?? 10);
    for (let n = Math.ceil(min / step); n * step <= max; n++) ticks.push(n * step);
    return ticks;
  }

  /** @param {number} value */
  const tickText = (value) => String(Number(value.toPrecision(6)));

  /**
   * verticalAxis returns the horizontal lines with their numbers, and the scale.
   * @param {StudyAxis} wanted
   * @param {number} width
   * @param {number} tall the height of the chart
   * @param {number} top
   */
  function verticalAxis(wanted, width, tall, top = margin.top) {
    const axis = { ...wanted, max: wanted.max > wanted.min ? wanted.max : wanted.min + 1 };
    const y = scale(axis, tall - margin.bottom, top);
    const parts = roundTicks(axis).flatMap((tick) => [
      shape("line", { class: "grid", x1: margin.left, x2: width - margin.right + 12, y1: y(tick), y2: y(tick) }),
      shape("text", { x: margin.left - 6, y: y(tick) + 5, "text-anchor": "end" }, tickText(tick)),
    ]);
    return { parts, y };
  }

  /**
   * axes returns the grid and the labels, and the scales of both axes.
   * @param {StudyPanel} panel
   * @param {number} width
   */
  function axes(panel, width) {
    const tall = panel.height ?? height;
    const bottom = tall - margin.bottom;
    const right = width - margin.right;
    const { names, labels } = panel.x;
    const x = scale(names ? { min: -0.5, max: names.length - 0.5, log: false } : panel.x, margin.left + 16, right);
    const { parts, y } = verticalAxis(panel.y, width, tall);
    const ticks = names ? [...names.keys()] : panel.x.ticks ?? roundTicks(panel.x);
    let free = -Infinity; // where the last label ends
    for (const [i, tick] of ticks.entries()) {
      const text = (names ?? labels)?.[i] ?? tickText(tick);
      parts.push(shape("line", { class: "grid", x1: x(tick), x2: x(tick), y1: margin.top, y2: bottom }));
      if (x(tick) - 4 * text.length < free) continue;
      parts.push(shape("text", { x: x(tick), y: bottom + 22, "text-anchor": "middle" }, text));
      free = x(tick) + 4 * text.length + 4;
    }
    parts.push(shape("text", { class: "axis", x: (margin.left + right) / 2, y: tall - 6, "text-anchor": "middle" }, panel.x.label));
    return { grid: shape("g", {}, ...parts), x, y };
  }

  /** Returns a number with three significant digits, or more if it is large. @param {number} value */
  const rounded = (value) => String(value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));

  /**
   * link returns the link to a run of a point, or to one that has a part.
   * @param {StudyCurve} curve
   * @param {StudyPoint} point
   * @param {StudyPart | null} part
   * @param {...Node} children
   */
  function link(curve, point, part, ...children) {
    const value = part ? `${play.studyBars.fillOf(part.name).label}, ${rounded(part.value)} ms` : point.text;
    const label = `${point.name ?? curve.name}${point.seed ? `, seed ${point.seed}` : ""}: ${value}`;
    const attributes = { ...play.studyLinks.attributes(curve, point, part?.name), "aria-label": label };
    return shape("a", attributes, shape("title", {}, label), ...children);
  }

  /**
   * @param {StudyPanel} panel
   * @param {number} width
   * @param {number} tall
   * @param {...Node} children
   */
  const picture = (panel, width, tall, ...children) =>
    shape("svg", { width, height: tall, role: "group", "aria-label": `${panel.y.label} by ${panel.x.label}` }, ...children);

  play.studyMarks = { height, margin, arrowLength, shape, arrow, openBar, errorBar, clippedEnd, tickText, verticalAxis, axes, rounded, link, picture };
})();
