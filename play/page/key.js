"use strict";
// The key of a picture: symbols with what they mean, in rows.

/**
 * @typedef {object} KeyItem
 * @property {string} text
 * @property {(x: number, y: number) => void} [draw]
 * @property {number} [distance] the simulated time between the picture and the symbol's nearest occurrence
 */
(() => {
  /** @type {(item: KeyItem, size: number) => number} */
  const widthOf = (item, size) => play.textWidth(item.text, size) + size * (item.draw ? 2.1 : 0.8);

  /** Returns the minimum font size of the key in a picture. @type {(width: number, height: number) => number} */
  play.keySize = (width, height) => play.geometry.clamp(Math.min(height, width) * 0.028, width < 500 ? 11 : 12, 17);

  /** Returns the font size for items, which exceeds the minimum size if they still fit on one line. @type {(items: KeyItem[], width: number, size: number) => number} */
  play.fitKey = (items, width, size) => (size < 13 && play.keyRows(items, width, 13).length === 1 ? 13 : size);

  /** Returns the size of a key with one item in each row. @type {(items: KeyItem[], size: number) => {width: number, height: number}} */
  play.keyColumnSize = (items, size) => ({ width: Math.max(...items.map((item) => widthOf(item, size))) + size * 0.5, height: items.length * size * 1.45 });

  /** @type {(items: KeyItem[], width: number, size: number) => KeyItem[][]} */
  play.keyRows = (items, width, size) => {
    /** @type {KeyItem[][]} */
    const rows = [];
    let used = Infinity;
    for (const item of items) {
      if (used + widthOf(item, size) > width + size * 0.8) { rows.push([]); used = 0; }
      rows[rows.length - 1].push(item);
      used += widthOf(item, size);
    }
    return rows;
  };

  /**
   * Is like keyRows, but omits the most distant items until the others fit, so that the key explains the visible symbols.
   * @type {(items: KeyItem[], width: number, size: number, maxRows: number) => KeyItem[][]}
   */
  play.limitedKeyRows = (items, width, size, maxRows) => {
    const nearest = items.toSorted((a, b) => (a.distance ?? 0) - (b.distance ?? 0));
    const rows = () => play.keyRows(items.filter((item) => nearest.includes(item)), width, size);
    while (rows().length > maxRows) nearest.pop();
    return rows();
  };

  /**
   * Draws rows that start at left, or centred rows if left is omitted.
   * @type {(pen: any, rows: KeyItem[][], width: number, top: number, size: number, left?: number) => void}
   */
  play.drawKey = (pen, rows, width, top, size, left) => rows.forEach((row, i) => {
    const y = top + (i + 0.5) * size * 1.45;
    let x = left ?? Math.max((width + size * 0.8 - row.reduce((sum, item) => sum + widthOf(item, size), 0)) / 2, 0);
    for (const item of row) {
      item.draw?.(x + size * 0.5, y);
      pen.text(x + (item.draw ? size * 1.3 : 0), y + size * 0.35, item.text, { fill: play.colour("muted"), size, max: width - size * 1.3 });
      x += widthOf(item, size);
    }
  });
})();
