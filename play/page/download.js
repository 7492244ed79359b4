"use strict";
// Saves files and images through the browser's downloads.

/** @typedef {{text: string, width: number, height: number}} SvgImage */

(() => {
  const pngScale = 2;

  /** @type {(name: string, blob: Blob) => void} */
  play.download = (name, blob) => {
    const link = play.make("a", { href: URL.createObjectURL(blob), download: name });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
  };

  /**
   * Returns the contents of an image file.
   * @param {SvgImage} svg
   * @param {"svg" | "png"} format
   * @returns {Promise<Blob>}
   */
  play.imageFile = async ({ text, width, height }, format) => {
    if (format === "svg") return new Blob([text], { type: "image/svg+xml" });
    const image = new Image();
    image.src = `data:image/svg+xml,${encodeURIComponent(text)}`;
    await image.decode();
    const canvas = play.make("canvas", { width: pngScale * width, height: pngScale * height });
    canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
    return new Promise((resolve) => canvas.toBlob(resolve));
  };
})();
