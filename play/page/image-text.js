"use strict";
// The text in saved images. SVG does not wrap text.

/** @typedef {{height: number, draw: (pen: any, left: number, top: number) => void}} TextBlock */
(() => {
  const lineHeight = 1.3;

  /**
   * Splits text into lines of at most the given width. A word that is wider than a line is split too.
   * @type {(text: string, width: number, size: number, bold?: boolean) => string[]}
   */
  function wrap(text, width, size, bold) {
    const fits = (/** @type {string} */ line) => play.textWidth(line.trimEnd(), size, bold) <= width;
    const words = text.match(/\S+\s*/g) ?? [];
    /** @type {string[]} */
    const lines = [];
    for (const piece of words.flatMap((word) => (fits(word) ? [word] : [...word]))) {
      const last = lines.length - 1;
      if (last >= 0 && fits(lines[last] + piece)) lines[last] += piece;
      else lines.push(piece);
    }
    return lines.map((line) => line.trimEnd());
  }

  /**
   * Lays out a paragraph, so that an image can reserve its height before drawing it.
   * @type {(text: string, width: number, style: {size: number, fill: string, bold?: boolean, align?: string}) => TextBlock}
   */
  play.textBlock = (text, width, style) => {
    const lines = wrap(text, width, style.size, style.bold);
    return {
      height: Math.ceil(lines.length * lineHeight * style.size),
      draw(pen, left, top) {
        const x = style.align === "middle" ? left + width / 2 : left;
        lines.forEach((line, i) => pen.text(x, top + (i * lineHeight + 1) * style.size, line, style));
      },
    };
  };
})();
