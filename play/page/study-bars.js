"use strict";
// Draws a panel of a study as stacked bars: a group for each value, with the protocols side by side.

(() => {
  const { height, margin, arrowLength, shape, arrow, openBar, errorBar, tickText, verticalAxis, rounded, link, picture } = play.studyMarks;
  const letterWidth = 7; // about, in pixels
  const thinnest = 14;
  const widest = 72;
  const longestName = 18;

  /**
   * @param {StudyPanel} panel
   * @param {number} width
   */
  function sizesOf(panel, width) {
    const group = (width - margin.left - margin.right + 12) / panel.curves[0].points.length;
    const place = Math.min(group * 0.86 / panel.curves.length, widest);
    const letters = panel.curves.length > 1 ? Math.max(...panel.curves.map((curve) => curve.name.length)) : 0;
    return { group, place, letters, turnsNames: letters * letterWidth > place };
  }

  /**
   * suit reports whether bars can show a panel. They need parts and room.
   * @param {StudyPanel} panel
   * @param {number} width
   */
  function suit(panel, width) {
    const points = panel.curves.flatMap((curve) => curve.points).filter((p) => p.y || p.overloaded);
    const { place, letters } = sizesOf(panel, width);
    return points.length > 0 && points.every((p) => p.parts) && place >= thinnest && letters <= longestName;
  }

  /** @type {(name: string, box: Record<string, number>) => SVGElement[]} */
  function segment(name, box) {
    const { colour, pattern } = play.studyBars.fillOf(name);
    const overlay = pattern === "plain" ? [] : [shape("rect", { ...box, fill: `url(#${pattern})` })];
    return [shape("rect", { ...box, fill: colour }), ...overlay, shape("rect", { ...box, class: "outline" })];
  }

  /**
   * valueLabel returns a bar's value. It stands on the bar, beside the whisker, because a smaller value
   * would appear higher above a longer whisker. It is turned if the bar is narrow.
   * @type {(text: string, middle: number, top: number, width: number) => SVGElement}
   */
  function valueLabel(text, middle, top, width) {
    if (text.length * letterWidth <= width / 2) return shape("text", { class: "small", x: middle + 6, y: top - 4 }, text);
    const lineHeight = 14;
    const fits = width / 2 + 4 >= lineHeight;
    return shape("text", { class: "small", transform: `translate(${middle + lineHeight},${top - 4}) rotate(-90)` }, fits ? text : "");
  }

  /**
   * bar returns a link for the point, which is its number above the bar, and one for each part.
   * @type {(curve: StudyCurve, point: StudyPoint, middle: number, width: number, y: StudyScale, axis: StudyAxis) => SVGElement}
   */
  function bar(curve, point, middle, width, y, axis) {
    if (point.y === null) {
      const base = y(0) - 6;
      return shape("g", {}, shape("text", { class: "small", transform: `translate(${middle + 4},${base}) rotate(-90)` }, point.text));
    }
    const left = middle - width / 2;
    const top = point.atLeast || point.noUpperBound ? y(point.y) - arrowLength : y(point.high ?? point.y);
    const target = shape("rect", { class: "target", x: left, y: top - 28, width, height: y(point.y) - top + 28, rx: 6 });
    const group = shape("g", {}, link(curve, point, null, target, valueLabel(rounded(point.y), middle, y(point.y), width)));
    let below = 0;
    for (const part of point.parts ?? []) {
      const box = { x: left, y: y(below + part.value), width, height: y(below) - y(below + part.value) };
      group.append(link(curve, point, part, ...segment(part.name, box)));
      below += part.value;
    }
    if (point.atLeast) {
      group.append(arrow(false, middle, y(point.y)));
    } else if (point.noUpperBound) {
      group.append(openBar(middle, y(point.low ?? point.y), top));
    } else if (!point.unstable) {
      group.append(...errorBar(point, middle, y, axis, "whisker"));
    }
    return group;
  }

  /** @type {(text: string, room: number) => string} */
  function shortened(text, room) {
    const letters = Math.max(Math.floor(room / letterWidth), 2);
    return text.length > letters ? `${text.slice(0, letters - 1)}…` : text;
  }

  /**
   * @param {StudyPanel} panel
   * @param {number} width
   */
  function chart(panel, width) {
    const { group, place, letters, turnsNames } = sizesOf(panel, width);
    const axis = { ...panel.y, min: 0, log: false }; // so that parts add up
    const { parts: grid, y } = verticalAxis(axis, width, panel.height ?? height, margin.top + 26);
    const bottom = y(0);
    const nameHeight = turnsNames ? letters * letterWidth + 8 : letters && 20;
    const labels = [];
    const bars = [];
    for (const [i, { x: value }] of panel.curves[0].points.entries()) {
      const centre = margin.left + (i + 0.5) * group;
      for (const [index, curve] of panel.curves.entries()) {
        const middle = centre + (index - (panel.curves.length - 1) / 2) * place;
        const upright = { x: middle, y: bottom + 17, "text-anchor": "middle" };
        const turned = { transform: `translate(${middle + 4},${bottom + 6}) rotate(-90)`, "text-anchor": "end" };
        if (letters) labels.push(shape("text", { class: "small", ...(turnsNames ? turned : upright) }, curve.name));
        bars.push(bar(curve, curve.points[i], middle, place * 0.88, y, axis));
      }
      const text = panel.x.names?.[value] ?? tickText(value);
      labels.push(shape("text", { x: centre, y: bottom + nameHeight + 20, "text-anchor": "middle" }, shortened(text, group), shape("title", {}, text)));
    }
    const tall = (panel.height ?? height) + nameHeight;
    labels.push(shape("text", { class: "axis", x: (margin.left + width - 12) / 2, y: tall - 6, "text-anchor": "middle" }, panel.x.label));
    return picture(panel, width, tall, shape("g", {}, ...grid), shape("g", {}, ...labels), ...bars);
  }

  /** @type {(PartFill & {name: string, label: string})[]} */
  let fills = [];

  /** legend returns an item for each part that the panels have. @param {StudyPanel[]} panels */
  function legend(panels) {
    const parts = panels.flatMap((panel) => panel.curves).flatMap((curve) => curve.points).flatMap((point) => point.parts ?? []);
    return fills.filter((fill) => parts.some((part) => part.name === fill.name)).map((fill) => play.make("li", { "data-part": fill.name }, play.swatch(fill), fill.label));
  }

  play.studyBars = {
    suit,
    chart,
    legend,
    segment,
    setFills: (/** @type {typeof fills} */ all) => { fills = all; },
    fillOf: (/** @type {string} */ name) => fills.find((fill) => fill.name === name),
  };
})();
