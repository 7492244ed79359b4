"use strict";
// Shows the runs of a lesson in the player beside it, and the verdict on its challenge. A page that is
// opened from a file can't look into a frame, so the two exchange messages; see lesson.js in package page.
(() => {
  /** @param {string} lesson */
  const key = (lesson) => `quorumlab solved ${lesson}`;

  /**
   * Marks the links to lessons whose challenge is solved.
   * @param {string} [lesson] that has just been solved
   */
  function markSolved(lesson) {
    try {
      if (lesson) localStorage.setItem(key(lesson), "yes");
      for (const link of document.querySelectorAll("td a")) {
        const name = /\b[\dq]\d-(.+)\.html$/.exec(link.getAttribute("href") ?? "");
        link.classList.toggle("solved", Boolean(name && localStorage.getItem(key(name[1]))));
      }
    } catch { /* the browser keeps nothing for this page */ }
  }
  markSolved();
  try {
    document.documentElement.style.colorScheme = localStorage.getItem("theme") ?? ""; // as chosen in the player
  } catch { /* the browser keeps nothing for this page */ }
  // A lesson without the player checks its challenge by itself.
  addEventListener("solved", (event) => markSolved(/** @type {CustomEvent<string>} */ (event).detail));

  const { lesson } = document.body.dataset;
  if (!lesson) return;
  const aside = /** @type {HTMLElement} */ (document.querySelector("aside"));
  const frame = /** @type {HTMLIFrameElement} */ (document.querySelector("iframe"));
  const verdict = /** @type {HTMLElement} */ (document.querySelector("#verdict"));
  const enlarge = /** @type {HTMLAnchorElement} */ (document.querySelector("#enlarge"));
  const runs = /** @type {HTMLAnchorElement[]} */ ([...document.querySelectorAll("a.run")]);
  const heading = document.querySelector("#challenge");
  const challenge = runs.find((run) => heading && heading.compareDocumentPosition(run) & Node.DOCUMENT_POSITION_FOLLOWING);
  const player = runs[0].href.split("#")[0];
  let shown = runs[0];

  /** @type {(first: Node, second: Node) => boolean} */
  const precedes = (first, second) => Boolean(first.compareDocumentPosition(second) & Node.DOCUMENT_POSITION_FOLLOWING);
  const steps = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("li[data-at]")]);
  /** @param {HTMLElement} step */
  const runOf = (step) => runs.findLast((run) => precedes(run, step)) ?? runs[0];
  /** @param {HTMLAnchorElement} run */
  const stepsOf = (run) => steps.filter((step) => runOf(step) === run);

  /** Returns the text of a step. The player has no type for code, so names get quotes. @param {HTMLElement} step */
  function textOf(step) {
    const parts = [...step.querySelector("button")?.childNodes ?? []].filter((node) => node.nodeType !== Node.COMMENT_NODE);
    return parts.map((node) => (node.nodeName === "CODE" ? `“${node.textContent}”` : node.textContent)).join("").trim();
  }

  /** @type {number | undefined} The index of the step that the student has asked for. */
  let wantedStep;

  function tellPlayer() {
    const { shows, buttons, span } = shown.dataset;
    frame.contentWindow?.postMessage({
      open: shown.hash,
      challenge: shown === challenge ? lesson : "",
      shows: shows?.split(","),
      buttons: buttons?.split(","),
      span,
      steps: stepsOf(shown).map((step) => ({ at: step.dataset.at, text: textOf(step) })),
      step: wantedStep,
    }, "*");
  }

  /** Marks a step of the run that is shown, or none. @param {number} index */
  function markStep(index) {
    const current = stepsOf(shown)[index];
    for (const step of steps) step.ariaCurrent = step === current ? "step" : null;
    // The text follows the player only while the student uses the player.
    if (document.activeElement === frame) current?.scrollIntoView({ block: "nearest" });
  }

  /** @param {HTMLAnchorElement} run */
  function select(run) {
    shown.removeAttribute("aria-current");
    shown = run;
    run.setAttribute("aria-current", "true");
    enlarge.href = run.href;
    verdict.textContent = "";
  }

  /**
   * @param {HTMLAnchorElement} run
   * @param {number} [step]
   */
  function show(run, step) {
    if (run !== shown || step === undefined) markStep(-1);
    select(run);
    wantedStep = step;
    tellPlayer();
    aside.classList.add("open");
    const coversText = getComputedStyle(aside).position === "fixed";
    if (coversText || run === challenge) frame.focus();
  }

  for (const step of steps) {
    const button = document.createElement("button");
    button.append(...step.childNodes);
    button.addEventListener("click", () => show(runOf(step), stepsOf(runOf(step)).indexOf(step)));
    step.append(button);
  }
  for (const run of runs) {
    run.addEventListener("click", (event) => {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      show(run);
    });
  }
  document.querySelector("#close")?.addEventListener("click", () => {
    aside.classList.remove("open");
    const current = /** @type {HTMLElement | null} */ (document.querySelector("li[aria-current] button"));
    (current ?? shown).focus();
  });

  addEventListener("message", ({ source, data }) => {
    if (source !== frame.contentWindow) return;
    if (data.ready) tellPlayer();
    if (data.step !== undefined) markStep(data.step);
    if (data.link) enlarge.href = `${player}#${data.link.replaceAll("#", "%23")}`;
    if (!data.verdict || shown !== challenge) return;
    verdict.textContent = data.verdict.text;
    verdict.classList.toggle("solved", data.verdict.solved);
    if (data.verdict.solved) markSolved(lesson);
  });

  select(shown);
  frame.src = `${player}?embed${shown.hash}`;
})();
