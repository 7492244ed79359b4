"use strict";
// Draws a panel of a study as curves.

/** @typedef {{colour: string, dashes: string, hollow: boolean}} StudyLook */

(() => {
  const { height, margin, arrowLength, shape, arrow, openBar, errorBar, clippedEnd, axes, link, picture } = play.studyMarks;
  const dashes = ["", "7 5", "16 3", "12 3 5 3"];
  const otherColours = [2, 3, 6, 5]; // black and dots are reserved for formulas

  /**
   * lookOf gives Raft and Paxos the colours that they have in all plots, unless a protocol has several curves.
   * @param {StudyCurve[]} curves
   * @param {number} index
   * @returns {StudyLook}
   */
  function lookOf(curves, index) {
    const isOneProtocol = curves.length > 1 && curves.every((curve) => curve.protocol === curves[0].protocol);
    const own = isOneProtocol ? -1 : ["raft", "paxos"].indexOf(curves[index].protocol);
    const colour = own >= 0 ? own : otherColours[index % otherColours.length];
    return { colour: `color: var(--message-${colour})`, dashes: dashes[index % dashes.length], hollow: index % 2 === 1 };
  }

  /**
   * marker returns a dot, or a hollow square in which another curve's dot stays visible.
   * @param {StudyLook} look
   * @param {number} x
   * @param {number} y
   */
  function marker(look, x, y) {
    if (look.hollow) return shape("rect", { class: "marker hollow", x: x - 6, y: y - 6, width: 12, height: 12 });
    return shape("circle", { class: "marker", cx: x, cy: y, r: 3 });
  }

  /**
   * stretches splits a curve where a point lacks something, so that no line crosses the gap.
   * @param {StudyPoint[]} points
   * @param {(point: StudyPoint) => boolean} has
   */
  function stretches(points, has) {
    /** @type {StudyPoint[][]} */
    const all = [[]];
    for (const point of points) {
      if (has(point)) all[all.length - 1].push(point);
      else all.push([]);
    }
    return all.filter((stretch) => stretch.length > 0);
  }

  /** @param {StudyPoint} point */
  const hasValue = (point) => point.y !== null;

  /** @param {StudyPoint} point */
  const hasInterval = (point) => !point.atLeast && !point.overloaded && !point.unstable && !point.noUpperBound;

  /** @type {(points: StudyPoint[], x: StudyScale, up: (value: number | null) => number) => SVGElement} */
  function band(points, x, up) {
    const upper = points.map((p) => `${x(p.x)},${up(p.high)}`);
    const lower = points.map((p) => `${x(p.x)},${up(p.low)}`).reverse();
    return shape("polygon", { class: "band", points: [...upper, ...lower].join(" ") });
  }

  /** @type {(points: StudyPoint[], look: StudyLook, x: StudyScale, up: (value: number | null) => number) => SVGElement} */
  function line(points, look, x, up) {
    return shape("polyline", { class: "curve", points: points.map((p) => `${x(p.x)},${up(p.y)}`).join(" "), "stroke-dasharray": look.dashes });
  }

  /**
   * chart draws the means. Each point is a link to one of its runs.
   * @param {StudyPanel} panel
   * @param {number} width
   */
  function chart(panel, width) {
    const { grid, x, y } = axes(panel, width);
    const up = (/** @type {number | null} */ value) => (value === null ? margin.top : y(value));
    const curves = [];
    const links = [];
    for (const [index, curve] of panel.curves.entries()) {
      const look = lookOf(panel.curves, index);
      // Curves often lie on top of each other, so each is shifted sideways, and has a separate area to click.
      const side = index - (panel.curves.length - 1) / 2;
      const shift = side * (panel.x.names ? 20 : Math.min(10, 30 / panel.curves.length));
      const across = (/** @type {StudyPoint} */ p) => x(p.x) + shift;
      const group = shape("g", { style: look.colour });
      const targets = shape("g", { style: look.colour });
      if (!panel.x.names) group.append(...stretches(curve.points, hasValue).map((points) => line(points, look, (value) => x(value) + shift, up)));
      for (const p of curve.points.filter((point) => point.y !== null || point.overloaded)) {
        const beside = x(p.x) + 20 * side;
        if (hasInterval(p)) group.append(...errorBar(p, across(p), y, panel.y, "bar interval"));
        if (p.noUpperBound) group.append(openBar(across(p), up(p.low), margin.top));
        if (p.y !== null) group.append(marker(look, across(p), up(p.y)));
        if (p.atLeast || p.overloaded) group.append(arrow(p.overloaded, p.y === null ? beside : across(p), up(p.y)));
        targets.append(link(curve, p, null, shape("rect", { class: "target", x: beside - 10, y: up(p.y) - 20, width: 20, height: 40, rx: 6 })));
      }
      curves.push(group);
      links.push(targets);
    }
    return picture(panel, width, panel.height ?? height, grid, ...curves, ...links);
  }

  /** Returns the faults of a timeline. @type {(panel: StudyPanel, x: StudyScale, width: number) => SVGElement} */
  function shades(panel, x, width) {
    const group = shape("g", {});
    let free = 0; // where the last label ends
    for (const { start, end, label } of panel.shades ?? []) {
      const box = { x: x(start), y: margin.top, width: Math.max(x(end) - x(start), 2), height: (panel.height ?? height) - margin.top - margin.bottom };
      group.append(shape("rect", { class: "shade", ...box }));
      const left = Math.max(Math.min(x(start), width - 7 * label.length), 0);
      if (left < free) continue;
      group.append(shape("text", { x: left, y: margin.top - 7 }, label));
      free = left + 8 * label.length;
    }
    return group;
  }

  /**
   * stepLinks makes each step of a distribution a link to its run. Tab stops only at the last one of a curve.
   * @type {(curve: StudyCurve, x: StudyScale, y: StudyScale) => SVGElement[]}
   */
  function stepLinks(curve, x, y) {
    const ends = curve.points.filter((p) => p.seed);
    const links = [];
    for (let i = 0; i + 1 < ends.length; i += 2) {
      const box = { x: x(ends[i].x), y: y(ends[i].y ?? 0) - 7, width: x(ends[i + 1].x) - x(ends[i].x), height: 14 };
      const step = link(curve, ends[i], null, shape("rect", { class: "target", ...box }));
      step.setAttribute("tabindex", i + 2 < ends.length ? "-1" : "0");
      links.push(step);
    }
    return links;
  }

  /**
   * view draws a distribution or a timeline, whose curves have too many points for markers.
   * @param {StudyPanel} panel
   * @param {number} width
   */
  function view(panel, width) {
    const { grid, x, y } = axes(panel, width);
    const curves = [];
    const links = [];
    for (const [index, curve] of panel.curves.entries()) {
      const look = lookOf(panel.curves, index);
      const group = shape("g", { style: look.colour });
      group.append(...stretches(curve.points, (p) => p.low !== null && p.high !== null).map((points) => band(points, x, y)));
      group.append(...stretches(curve.points, hasValue).map((points) => line(points, look, x, y)));
      let free = -Infinity; // for the next arrow
      for (const p of curve.points) {
        if (!p.atLeast || p.y === null || x(p.x) < free) continue;
        group.append(arrow(false, x(p.x), y(p.y)));
        free = x(p.x) + 24;
      }
      curves.push(group);
      links.push(shape("g", { style: look.colour }, ...stepLinks(curve, x, y)));
    }
    return picture(panel, width, panel.height ?? height, shades(panel, x, width), grid, ...curves, ...links);
  }

  /** intervalLegend returns an item for each kind of error bar in the charts. @type {(panels: StudyPanel[], charts: SVGElement[]) => HTMLElement[]} */
  function intervalLegend(panels, charts) {
    const risesFromZero = panels.some((panel) => panel.curves.some((curve) => curve.points.some((p) => p.y === 0 && p.high)));
    const reason = risesFromZero ? ", which extends above a zero because the event may be rare" : "";
    const kinds = [
      { selector: ".interval", sample: shape("path", { class: "bar", d: "M4,1 h8 M8,1 V15 M4,15 h8" }), text: `95 % confidence interval${reason}` },
      { selector: ".clipped", sample: clippedEnd(8, 17, -1), text: "clipped interval" },
    ];
    const shown = kinds.filter(({ selector }) => charts.some((one) => one.querySelector(selector)));
    return shown.map(({ sample, text }) => play.make("li", {}, shape("svg", { width: 16, height: 16 }, sample), text));
  }

  /**
   * curveLegend returns an item for each curve.
   * @param {StudyCurve[]} curves
   * @param {boolean} withMarkers
   */
  function curveLegend(curves, withMarkers) {
    return curves.map((curve, index) => {
      const look = lookOf(curves, index);
      const sample = shape("svg", { width: 44, height: 16, style: look.colour });
      sample.append(shape("line", { class: "curve", x1: 0, x2: 44, y1: 8, y2: 8, "stroke-dasharray": look.dashes }));
      if (withMarkers) sample.append(marker(look, 22, 8));
      return play.make("li", {}, sample, curve.name);
    });
  }

  /** arrowLegend returns an item for each kind of arrow. @param {StudyPanel[]} panels */
  function arrowLegend(panels) {
    const points = panels.flatMap((panel) => panel.curves).flatMap((curve) => curve.points);
    const bounds = points.filter((p) => p.atLeast || p.overloaded);
    const items = [...new Set(bounds.map((p) => p.overloaded))].map((overloaded) => {
      const sample = shape("svg", { width: 16, height: 16 }, arrow(overloaded, 8, arrowLength + 1));
      return play.make("li", {}, sample, overloaded ? "overloaded" : "at least");
    });
    if (points.some((p) => p.noUpperBound)) {
      items.push(play.make("li", {}, shape("svg", { width: 16, height: 16 }, openBar(8, 16, 0)), "no upper bound"));
    }
    return items;
  }

  play.studyChart = { chart, view, curveLegend, intervalLegend, arrowLegend };
})();
