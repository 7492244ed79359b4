"use strict";
// Turns a figure of the Plots page into an SVG image that needs no surrounding text. The charts are the page's
// charts, redrawn at a width that does not depend on the window.

/**
 * @typedef {object} StudyImageText the text of the slide that the compare command saves; see study.SlideText
 * @property {string} name of the file, without the extension
 * @property {string} title
 * @property {string} finding
 * @property {string} caption
 * @property {string[]} notes
 */
/** @typedef {{charts: SVGElement[], legend: HTMLElement[]}} StudyDrawing */

(() => {
  const imageWidth = 1120;
  const minImageHeight = imageWidth * 9 / 16;
  const padding = 28;
  const innerWidth = imageWidth - 2 * padding;
  const gap = 12;
  const legendSize = 14;

  // Slide programs do not support style sheets, so each shape gets its computed style as attributes.
  const shapeStyle = ["fill", "stroke", "stroke-width", "opacity"];
  const textStyle = ["fill", "font-size", "font-weight"];

  /** Returns SVG markup that looks like the given element of the page, without its links. @param {SVGElement} svg */
  function markupOf(svg) {
    const stage = play.make("div", { hidden: true }, svg);
    play.find("#study").append(stage); // so that study.css applies
    for (const interactive of svg.querySelectorAll(".target, .outline, title")) interactive.remove();
    for (const element of svg.querySelectorAll(":not(g, a)")) {
      const style = getComputedStyle(element);
      for (const name of element.tagName === "text" ? textStyle : shapeStyle) {
        if (!element.getAttribute(name)?.startsWith("url(")) element.setAttribute(name, style.getPropertyValue(name));
      }
    }
    stage.remove();
    for (const link of svg.querySelectorAll("a")) link.replaceWith(...link.childNodes);
    for (const element of svg.querySelectorAll("*")) {
      element.removeAttribute("class");
      element.removeAttribute("style");
    }
    return [...svg.children].map((child) => new XMLSerializer().serializeToString(child)).join("\n");
  }

  /** Returns the sample in a legend item as SVG. The page draws the swatch of a bar segment with CSS. @param {HTMLElement} item */
  function sampleOf(item) {
    const { shape } = play.studyMarks;
    const sample = item.querySelector("svg") ?? shape("svg", { width: 16 }, ...play.studyBars.segment(item.dataset.part, { width: 16, height: 16 }));
    return { width: Number(sample.getAttribute("width")), markup: markupOf(sample) };
  }

  /** Lists a chart's categories in full if it has shortened or omitted any. @type {(panel: StudyPanel, chart: SVGElement) => string} */
  function categoriesOf({ x }, chart) {
    const labels = [...chart.querySelectorAll("text")].map((text) => text.firstChild?.textContent);
    if (!x.names || x.names.every((name) => labels.includes(name))) return "";
    return `From left to right: ${x.names.join("; ")}.`;
  }

  /** A Sheet lays out an image from top to bottom. */
  class Sheet {
    pen = new play.SvgPen();
    y = padding - gap;

    /** @type {(text: string, style: {size: number, bold?: boolean, colour?: string}, left?: number, width?: number) => void} */
    write(text, { size, bold = false, colour = "ink" }, left = padding, width = innerWidth) {
      const block = play.textBlock(text, width, { size, bold, fill: play.colour(colour) });
      block.draw(this.pen, left, this.y);
      this.y += block.height;
    }

    /** @type {(markup: string, left: number, top: number) => void} */
    place(markup, left, top) {
      this.pen.move(left, top, () => this.pen.parts.push(markup));
    }

    /** @param {HTMLElement[]} items */
    drawLegend(items) {
      const rowHeight = 22;
      let left = padding;
      for (const item of items) {
        const name = item.textContent ?? "";
        const sample = sampleOf(item);
        const width = sample.width + 6 + play.textWidth(name, legendSize);
        if (left > padding && left + width > padding + innerWidth) {
          left = padding;
          this.y += rowHeight;
        }
        this.place(sample.markup, left, this.y);
        this.pen.text(left + sample.width + 6, this.y + 13, name, { size: legendSize, fill: play.colour("ink"), max: innerWidth - sample.width - 6 });
        left += width + 20;
      }
      if (items.length) this.y += rowHeight;
    }

    /** Draws charts side by side, each below its heading. @type {(headings: string[], charts: SVGElement[], width: number) => void} */
    drawRow(headings, charts, width) {
      const leftOf = (/** @type {number} */ column) => padding + column * (width + gap);
      const top = this.y;
      const headingEnds = headings.map((heading, column) => {
        this.y = top;
        this.write(heading, { size: 14, bold: true }, leftOf(column), width);
        return this.y;
      });
      this.y = Math.max(...headingEnds);
      charts.forEach((chart, column) => this.place(markupOf(chart), leftOf(column), this.y));
      this.y += Math.max(...charts.map((chart) => Number(chart.getAttribute("height")))) + gap;
    }

    /** Returns the height that the contents need. */
    height() { return this.y + padding - gap; }

    /** @returns {SvgImage} */
    finish() {
      const height = Math.ceil(Math.max(this.height(), minImageHeight));
      const patterns = [...document.querySelectorAll("pattern")].map((pattern) => new XMLSerializer().serializeToString(pattern));
      const image = new play.SvgPen();
      image.box(0, 0, imageWidth, height, { fill: play.colour("paper") });
      image.parts.push(`<defs>${patterns.join("")}</defs>`, ...this.pen.parts);
      return { text: image.finish(imageWidth, height), width: imageWidth, height };
    }
  }

  /** @param {StudyPanel[]} panels */
  const columnsOf = (panels) => (panels.length === 4 ? 2 : Math.min(panels.length, 3));

  /**
   * Lays out a figure.
   * @param {StudyPanel[]} panels
   * @param {(panels: StudyPanel[], widthOf: () => number) => StudyDrawing} draw
   * @param {StudyImageText} text
   * @returns {Sheet}
   */
  function layOut(panels, draw, { title, finding, caption, notes }) {
    const columns = columnsOf(panels);
    const width = Math.floor((innerWidth + gap) / columns) - gap;
    const { charts, legend } = draw(panels, () => width);
    const categories = new Set(panels.map((panel, i) => categoriesOf(panel, charts[i])));
    const sheet = new Sheet();
    sheet.write(title, { size: 24, bold: true });
    sheet.y += 4;
    sheet.write(finding, { size: 16 });
    sheet.y += gap;
    sheet.drawLegend(legend);
    for (let first = 0; first < panels.length; first += columns) {
      const headings = panels.slice(first, first + columns).map(play.studyFigures.headingOf);
      sheet.drawRow(headings, charts.slice(first, first + columns), width);
    }
    for (const line of categories) sheet.write(line, { size: 13 });
    sheet.write(caption, { size: 14, colour: "muted" });
    sheet.write(notes.join(" "), { size: 14, colour: "muted" });
    return sheet;
  }

  /**
   * Returns the image of a figure. The charts take all the height that the text leaves.
   * @type {(...figure: Parameters<typeof layOut>) => SvgImage}
   */
  play.studyImage = (panels, draw, text) => {
    const spare = Math.max(minImageHeight - layOut(panels, draw, text).height(), 0);
    const height = play.studyMarks.height + Math.floor(spare / Math.ceil(panels.length / columnsOf(panels)));
    return layOut(panels.map((panel) => ({ ...panel, height })), draw, text).finish();
  };
})();
