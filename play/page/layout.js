"use strict";
// Which parts of the page are shown. It begins calm: pictures, a sentence and a few buttons. "All tools" adds the
// rest. So does a run that needs them, until the user has chosen. With ?embed, the page is a part of a lesson.
(() => {
  const root = document.documentElement;
  play.embedded = new URLSearchParams(location.search).has("embed");
  root.classList.toggle("embed", play.embedded);
  /** @type {boolean | undefined} */
  let chosen;
  let lastNeeded = false;
  // The style sheets use the same query for phones, which are narrow in portrait and short in landscape.
  play.narrow = matchMedia("(max-width: 800px), (max-height: 500px)");
  play.narrow.addEventListener("change", () => play.showTools(lastNeeded));

  /** @param {boolean} needed */
  play.showTools = (needed) => {
    lastNeeded = needed;
    const narrow = play.narrow.matches, shown = !play.embedded && (chosen ?? (needed && (!narrow || !play.live))), selected = play.find("#selected");
    root.classList.toggle("tools-shown", shown);
    play.find("#more").ariaExpanded = String(shown);
    if (shown && !narrow) play.find("#player aside").prepend(selected); else play.find("#service-actions").before(selected);
    if (shown && !narrow) play.find("#player aside").prepend(play.find("#path")); else play.find("#times").after(play.find("#path"));
  };
  play.toggleTools = () => {
    chosen = !root.classList.contains("tools-shown");
    play.showTools(chosen);
  };

  // On a phone in portrait, two runs are taller than the screen, so their captions and actions move to a dock
  // that stays above the time controls.
  const stacksRuns = matchMedia("(max-width: 800px) and (min-height: 501px)");
  /** @type {HTMLElement[]} */
  let pairCaptions = [];
  stacksRuns.addEventListener("change", () => play.placeCaptions(pairCaptions));

  /** Places the captions of two runs in the dock or below their runs. @param {HTMLElement[]} captions is empty for a single run */
  play.placeCaptions = (captions) => {
    pairCaptions = captions;
    const dock = play.find("#dock"), isDocked = captions.length > 0 && stacksRuns.matches && !play.embedded;
    const shared = ["#problem", "#said", ...(play.live ? ["#actions"] : [])].map(play.find);
    if (!isDocked && !dock.hidden) dock.after(...shared);
    dock.hidden = !isDocked;
    play.fill(dock, isDocked ? [...captions, ...shared] : []);
    if (isDocked) return;
    for (const [i, caption] of captions.entries()) {
      if (!caption.isConnected) play.find("#runs").children[i].append(caption);
    }
  };

  // Asking an element for its size in every frame would make the browser lay the page out twice.
  /** @type {WeakMap<Element, {width: number, height: number}>} */
  const sizes = new WeakMap(), observer = new ResizeObserver((changes) => {
    for (const { target } of changes) sizes.set(target, { width: target.clientWidth, height: target.clientHeight });
    for (const draw of resized) draw();
  });
  /** @type {(() => void)[]} */
  const resized = [];
  /** Adds a function that draws pictures of another size before the browser shows them. @param {() => void} draw */
  play.onResize = (draw) => resized.push(draw);
  /** @param {Element} element */
  play.sizeOf = (element) => {
    if (!sizes.has(element)) {
      sizes.set(element, { width: element.clientWidth, height: element.clientHeight });
      observer.observe(element);
    }
    return sizes.get(element);
  };

  /** Shows a text beside the mouse, inside the picture. @type {(tip: HTMLElement, e: PointerEvent, text: string) => void} */
  play.showTip = (tip, e, text) => {
    tip.hidden = !text || e.pointerType !== "mouse";
    if (tip.hidden) return;
    play.setText(tip, text);
    const above = e.offsetY - tip.offsetHeight - 14;
    tip.style.left = `${Math.max(Math.min(e.offsetX + 12, (tip.parentElement?.clientWidth ?? 0) - tip.offsetWidth), 0)}px`;
    tip.style.top = `${above < 0 ? e.offsetY + 20 : above}px`;
  };
})();
