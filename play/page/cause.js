"use strict";
// When a failing run went wrong. The curve is the failure rate of each moment: the share of runs that fail in the
// same way if everything random after the moment is different. It jumps at the cause. Only recordings have it.
(() => {
  const state = play.state, width = 260, height = 96, left = 42, top = 8, bottom = 18;

  function draw(canvas, { curve, at, also, finding }) {
    const pen = new play.CanvasPen(canvas, width, height), ink = play.colour("ink"), muted = play.colour("muted"), end = Math.max(curve.at(-1).at, 1);
    const x = (t) => left + t / end * (width - left - 8), y = (rate) => top + (1 - rate) * (height - top - bottom), rate = (p) => (p.runs ? p.times / p.runs : p.low);
    for (const share of [0, 0.5, 1]) {
      pen.line([[left, y(share)], [width - 8, y(share)]], { stroke: play.colour("line") });
      pen.text(left - 4, y(share) + 4, `${100 * share} %`, { fill: muted, size: 11, align: "end" });
    }
    pen.text(left, height - 4, "0 s", { fill: muted, size: 11 });
    pen.text(width - 8, height - 4, play.short(end), { fill: muted, size: 11, align: "end" });
    const jumps = finding === "anyway" ? [] : also ? [at, also.at] : [at];
    for (const t of jumps) pen.line([[x(t), top], [x(t), height - bottom]], { stroke: play.colour("bad"), width: 2, dash: [4, 3] });
    pen.line(curve.map((p) => [x(p.at), y(rate(p))]), { stroke: ink, width: 2 });
    for (const p of curve) {
      pen.line([[x(p.at), y(p.low)], [x(p.at), y(p.high)]], { stroke: muted });
      pen.circle(x(p.at), y(rate(p)), 2.5, { fill: ink });
    }
  }

  let shown = "";
  play.draws(() => {
    const run = state.runs[0], cause = state.runs.length === 1 && run.cause, key = `${run.recording.fingerprint} ${document.documentElement.dataset.theme} ${Boolean(cause)}`;
    if (key === shown) return;
    shown = key;
    const old = play.find("#cause");
    if (old) old.remove();
    if (!cause) return;
    const canvas = play.make("canvas", { style: `position:static;display:block;width:${width}px;height:${height}px`, role: "img", "aria-label": `Failure rate: ${cause.rates}`, title: "Percentage of runs that fail in the same way when all random choices after a given time are changed" });
    const section = play.make("section", { id: "cause", "aria-labelledby": "cause-title" }, play.make("h2", { id: "cause-title" }, "When it went wrong"), canvas, play.make("p", { class: "note" }, cause.when));
    if (cause.finding !== "anyway" && cause.at >= run.start && cause.at <= run.end) section.append(play.button("Go to this time", () => { play.pause(); play.seek(cause.at); }));
    play.find("#faults-box").before(section);
    draw(canvas, cause);
  });
})();
