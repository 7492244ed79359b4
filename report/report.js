"use strict";
// Shows runs in the player when the reader opens the part of the page that contains them. The player
// has a frame of its own. PLAYER is its page, which is in this file only once.
(() => {
  const unpack = (packed) => {
    const bytes = Uint8Array.from(atob(packed), (c) => c.charCodeAt(0));
    return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
  };
  async function open(script) {
    try {
      const [player, runs] = await Promise.all([unpack(PLAYER), unpack(script.textContent)]);
      const frame = document.createElement("iframe");
      frame.className = "player";
      frame.title = script.dataset.title;
      frame.allow = "fullscreen";
      frame.src = URL.createObjectURL(new Blob([player.replace(`<template id="recordings"></template>`, () => runs)], { type: "text/html" }));
      script.replaceWith(frame);
    } catch {
      script.replaceWith("The player requires a browser that supports DecompressionStream, as all major browsers have since 2023.");
    }
  }
  for (const script of document.querySelectorAll("script.packed")) {
    const folded = script.closest("details:not([open])");
    if (folded) folded.addEventListener("toggle", () => open(script), { once: true });
    else open(script);
  }
})();
