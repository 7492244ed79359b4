"use strict";
// Two pens with the same methods: one draws on a canvas, the other writes SVG. Each picture is
// drawn by one function, so that an exported picture is the one on the screen.
//
//   line(points, style)  circle(x, y, radius, style)  box(x, y, width, height, style)
//   text(x, y, text, style)  clip(x, y, width, height, draw)
//
// A style has fill, stroke, width, dash, alpha, and for text size, bold, italic, align and max, the greatest width.
(() => {
  const font = "-apple-system, 'Segoe UI', Roboto, 'Liberation Sans', system-ui, sans-serif";

  const ruler = document.createElement("canvas").getContext("2d"), widths = new Map();
  play.textWidth = (text, size, bold) => {
    const key = `${bold ? "b" : "r"}${text}`;
    if (!widths.has(key)) {
      if (widths.size > 5000) widths.clear();
      ruler.font = `${bold ? "600" : "400"} 100px ${font}`;
      widths.set(key, ruler.measureText(text).width / 100);
    }
    return widths.get(key) * size;
  };
  // fitted makes the type smaller if a text is too wide. It shortens the text only if that isn't enough.
  function fitted(text, s) {
    if (s.max === undefined || play.textWidth(text, s.size, s.bold) <= s.max) return [text, s];
    const size = Math.max(s.max / play.textWidth(text, 1, s.bold), 8.5);
    for (let n = Math.min(text.length, 80) - 1; n > 0 && play.textWidth(text, size, s.bold) > s.max + 0.01; n--) text = `${text.slice(0, n)}…`;
    return [text, { ...s, size }];
  }

  class CanvasPen {
    constructor(canvas, width, height) {
      const ratio = devicePixelRatio || 1, wide = Math.round(width * ratio), high = Math.round(height * ratio);
      if (canvas.width !== wide || canvas.height !== high) { canvas.width = wide; canvas.height = high; }
      this.on = canvas.getContext("2d");
      this.on.setTransform(ratio, 0, 0, ratio, 0, 0);
      this.on.clearRect(0, 0, width, height);
    }
    paint(s) {
      const on = this.on;
      on.globalAlpha = s.alpha === undefined ? 1 : s.alpha;
      if (s.fill) { on.fillStyle = s.fill; on.fill(); }
      if (s.stroke) {
        on.strokeStyle = s.stroke;
        on.lineWidth = s.width || 1;
        on.setLineDash(s.dash || []);
        on.stroke();
      }
    }
    line(points, s) {
      this.on.beginPath();
      points.forEach(([x, y], i) => (i ? this.on.lineTo(x, y) : this.on.moveTo(x, y)));
      if (s.fill) this.on.closePath();
      this.paint(s);
    }
    circle(x, y, radius, s) {
      this.on.beginPath();
      this.on.arc(x, y, radius, 0, 2 * Math.PI);
      this.paint(s);
    }
    box(x, y, width, height, s) {
      this.on.beginPath();
      this.on.roundRect(x, y, Math.max(width, 0), height, s.round || 0);
      this.paint(s);
    }
    text(x, y, whole, style) {
      const on = this.on, [text, s] = fitted(whole, style), type = `${s.italic ? "italic " : ""}${s.bold ? "600" : "400"} ${Math.floor(s.size * 2) / 2}px ${font}`;
      if (type !== this.type) on.font = this.type = type; // setting it is slow
      on.textAlign = { start: "left", middle: "center", end: "right" }[s.align || "start"];
      on.globalAlpha = s.alpha === undefined ? 1 : s.alpha;
      const widest = play.textWidth(String(text), s.size, s.bold) + 2; // hinting can widen small type, notably in WebKit
      if (s.halo) {
        on.strokeStyle = s.halo;
        on.lineWidth = 3;
        on.lineJoin = "round";
        on.setLineDash([]);
        on.strokeText(text, x, y, widest);
      }
      on.fillStyle = s.fill;
      on.fillText(text, x, y, widest);
    }
    clip(x, y, width, height, draw) {
      this.on.save();
      this.on.beginPath();
      this.on.rect(x, y, width, height);
      this.on.clip();
      draw();
      this.on.restore();
      this.type = "";
    }
  }

  const escape = (text) => String(text).replace(/[&<>"]/g, (c) => `&#${c.charCodeAt(0)};`)
    .replace(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g, "\ufffd"); // XML has no such characters
  const round = (n) => +n.toFixed(2);

  class SvgPen {
    constructor() { this.parts = []; this.clips = 0; }
    style(s) {
      const dash = s.dash && s.dash.length ? ` stroke-dasharray="${s.dash.join(" ")}"` : "";
      return ` fill="${s.fill || "none"}"` + (s.stroke ? ` stroke="${s.stroke}" stroke-width="${s.width || 1}"${dash}` : "") +
        (s.alpha === undefined ? "" : ` opacity="${round(s.alpha)}"`);
    }
    line(points, s) {
      this.parts.push(`<${s.fill ? "polygon" : "polyline"} points="${points.map((p) => p.map(round).join(",")).join(" ")}"${this.style(s)}/>`);
    }
    circle(x, y, radius, s) { this.parts.push(`<circle cx="${round(x)}" cy="${round(y)}" r="${round(radius)}"${this.style(s)}/>`); }
    box(x, y, width, height, s) {
      this.parts.push(`<rect x="${round(x)}" y="${round(y)}" width="${round(Math.max(width, 0))}" height="${round(height)}" rx="${s.round || 0}"${this.style(s)}/>`);
    }
    text(x, y, whole, style) {
      const [text, s] = fitted(whole, style);
      const halo = s.halo ? ` stroke="${s.halo}" stroke-width="3" stroke-linejoin="round" paint-order="stroke"` : "";
      this.parts.push(`<text x="${round(x)}" y="${round(y)}" font-size="${round(s.size)}" text-anchor="${s.align || "start"}"` +
        ` textLength="${round(play.textWidth(String(text), s.size, s.bold))}" lengthAdjust="spacingAndGlyphs"` +
        `${s.bold ? ' font-weight="600"' : ""}${s.italic ? ' font-style="italic"' : ""}${halo} fill="${s.fill}"` +
        `${s.alpha === undefined ? "" : ` opacity="${round(s.alpha)}"`}>${escape(text)}</text>`);
    }
    clip(x, y, width, height, draw) {
      const id = `clip${++this.clips}`;
      this.parts.push(`<clipPath id="${id}"><rect x="${x}" y="${y}" width="${width}" height="${height}"/></clipPath><g clip-path="url(#${id})">`);
      draw();
      this.parts.push("</g>");
    }
    // move draws at another place.
    move(x, y, draw) {
      this.parts.push(`<g transform="translate(${round(x)} ${round(y)})">`);
      draw();
      this.parts.push("</g>");
    }
    finish(width, height) {
      return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="${font}">${this.parts.join("\n")}</svg>\n`;
    }
  }

  Object.assign(play, { CanvasPen, SvgPen });
})();
