"use strict";
// The operations that prove a violation: a row for each client, and time from left to right, in order
// but not to scale. The data is in the page, see report/history.go. Texts are the user's.
(() => {
  const { title, why, text, rows: lanes } = JSON.parse(play.find("#data").textContent);
  const rows = lanes.flatMap(withoutOverlaps);
  const size = 15, high = 50, step = 72, left = Math.max(...rows.map((r) => r.name.length), 3) * size * 0.62 + 16;
  const all = rows.flatMap((row, r) => row.items.map((item) => ({ ...item, row: r }))).sort((a, b) => a.from - b.from);
  const columns = Math.max(...all.map((i) => i.to || i.from + 1)) + 1;
  /** @type {Map<string, string[]>} the full texts that each shortened label stands for */
  const shortened = new Map();

  /**
   * short omits the middle of a long text, and numbers different texts that would then look the same.
   * @param {string} words
   * @returns {string}
   */
  function short(words) {
    if (words.length <= 26) return words;
    const label = `${words.slice(0, 13)}…${words.slice(-10)}`;
    const texts = shortened.get(label) ?? [];
    if (!texts.includes(words)) texts.push(words);
    shortened.set(label, texts);
    const index = texts.indexOf(words);
    return index === 0 ? label : `${label}#${index + 1}`;
  }

  /** A fault or a leader is described in our words, which are rarely long. @param {{text: string, mark: string}} item */
  const labelOf = (item) => (item.mark === "fault" && item.text.length <= 80 ? item.text : short(item.text));

  /**
   * Splits a row of faults or leaders into multiple rows if its periods overlap.
   * @param {{name: string, items: {mark: string, from: number, to: number}[]}} lane
   */
  function withoutOverlaps({ name, items }) {
    const split = [];
    for (const item of items) {
      const overlaps = (other) => item.mark === "fault" && item.from < other.to && other.from < item.to;
      const row = split.find((one) => !one.items.some(overlaps));
      if (row) row.items.push(item); else split.push({ name, items: [item] });
    }
    return split;
  }

  // spread returns the x of each moment. Moments are far enough apart for the texts between them.
  function spread() {
    const gaps = Array(columns).fill(24);
    for (const i of all) {
      const to = i.to || columns - 1, need = Math.max(labelOf(i).length * 0.57, (short(i.answer).length + 2) * 0.62) * size + 18;
      const missing = need - gaps.slice(i.from, to).reduce((sum, gap) => sum + gap, 0);
      for (let g = i.from; g < to && missing > 0; g++) gaps[g] += missing / (to - i.from);
    }
    let x = left;
    return gaps.map((gap) => (x += gap) - gap);
  }

  const signs = {
    wrong: { stroke: "bad", width: 3, says: "the incorrect response" },
    because: { stroke: "accent", width: 3, says: "contradicts the incorrect response" },
    fault: { stroke: "muted", width: 1, dash: [2, 3] },
    "": { stroke: "muted", width: 1.25 },
  };

  function draw() {
    const pen = new play.SvgPen(), x = spread(), width = x[columns - 1] + 24, height = rows.length * step, ink = play.colour("ink"), muted = play.colour("muted");
    const place = (i) => [x[i.from], i.row * step + (step - high) / 2, (i.to ? x[i.to] : width) - x[i.from], high];
    rows.forEach((row, r) => {
      pen.line([[left - 8, (r + 0.5) * step], [width, (r + 0.5) * step]], { stroke: play.colour("line") });
      pen.text(0, (r + 0.5) * step + size * 0.35, row.name, { fill: row.items.some((i) => i.mark === "fault") ? muted : ink, size, bold: true });
    });
    const [wrong] = all.filter((i) => i.mark === "wrong");
    for (const i of all.filter((one) => one.mark === "because")) { // it had returned before
      const [a, b, w] = place(i), [c, d] = place(wrong), from = [a + w, b + high / 2], to = [c, d + high / 2];
      pen.line([from, to], { stroke: play.colour("accent"), width: 2, dash: [6, 4] });
      const angle = Math.atan2(to[1] - from[1], to[0] - from[0]), wing = (turn) => [to[0] - 11 * Math.cos(angle + turn), to[1] - 11 * Math.sin(angle + turn)];
      pen.line([to, wing(0.4), wing(-0.4)], { fill: play.colour("accent") });
    }
    for (const i of all) {
      const [a, b, w, h] = place(i), sign = signs[i.mark], open = !i.to;
      pen.box(a, b, w, h, { fill: play.colour(i.mark === "fault" ? "paper" : "ground"), stroke: play.colour(sign.stroke), width: sign.width, dash: open ? [5, 4] : sign.dash, round: 5 });
      pen.text(a + 8, b + (i.answer ? 20 : 30), labelOf(i), { fill: ink, size });
      if (i.answer) pen.text(a + 8, b + 40, `→ ${short(i.answer)}`, { fill: i.mark === "wrong" ? play.colour("bad") : ink, size, bold: i.mark === "wrong" });
      if (i.mark === "wrong") play.cross(pen, a + w - 11, b + 12, 5, { stroke: play.colour("bad"), width: 2.5 });
    }
    const picture = new DOMParser().parseFromString(pen.finish(width, height), "image/svg+xml").documentElement;
    picture.setAttribute("aria-hidden", "true");
    return [picture, ...all.map((i, n) => button(i, n, place(i)))];
  }

  let chosen = Math.max(all.findIndex((i) => i.mark === "wrong"), 0);
  const buttons = () => play.find("#operations").querySelectorAll("button");
  const says = (i) => `${rows[i.row].name}: ${i.says}${signs[i.mark].says ? ` This is ${i.mark === "wrong" ? "" : "an operation that "}${signs[i.mark].says}.` : ""}`;
  function button(i, n, [x, y, width, height]) {
    const b = play.button("", () => choose(n), { "aria-label": says(i), "aria-pressed": String(n === chosen) });
    b.addEventListener("focus", () => choose(n));
    Object.assign(b.style, { left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` });
    return b;
  }
  function choose(n) {
    chosen = n;
    buttons().forEach((b, i) => { b.ariaPressed = String(i === n); });
    play.setText(play.find("#chosen"), says(all[n]));
  }

  const box = play.find("#operations");
  play.redraw = () => box.replaceChildren(...draw());
  play.redraw();
  choose(chosen);
  const { offsetLeft, offsetWidth } = buttons()[chosen];
  box.scrollLeft = offsetLeft + (offsetWidth - box.clientWidth) / 2;
  document.title = title;
  play.setText(play.find("#title"), title);
  play.setText(play.find("#why"), why);
  play.setText(play.find("#text"), text);
  play.find("#theme").addEventListener("click", play.switchTheme);
  document.addEventListener("keydown", (e) => {
    const by = { ArrowRight: 1, ArrowLeft: -1 }[e.key], all = buttons();
    if (!by || e.ctrlKey || e.altKey || e.metaKey) return;
    e.preventDefault();
    all[Math.min(Math.max(chosen + by, 0), all.length - 1)].focus();
  });
})();
