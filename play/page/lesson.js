"use strict";
// Connects the player with the lesson around it. The lesson says which link to open, what it has introduced,
// and which step to show. It gets the current link and step, and the engine's verdict on its challenge;
// see course.js in package course.

/**
 * @typedef {object} LessonRun
 * @property {string} open the link, with its #
 * @property {string} [challenge]
 * @property {string[]} [shows]
 * @property {string[]} [buttons]
 * @property {string} [span] of the space-time diagram, such as "70ms"
 * @property {LessonStep[]} [steps]
 * @property {number} [step] the index of the one to show
 */
(() => {
  if (window.parent === window || !new URLSearchParams(location.search).has("embed")) return;
  const steps = play.lessonSteps;
  /** @type {LessonRun | undefined} */
  let wanted;
  /** @type {LessonRun | undefined} It is undefined while a run loads. */
  let opened;
  let toldLink = "";
  let toldStep = -1;

  /** @param {object} message */
  const tell = (message) => window.parent.postMessage(message, "*");

  async function untilIdle() {
    while (!play.idle()) await new Promise((done) => setTimeout(done, 20));
  }

  /** Opens a run, unless the lesson asks for another one in the meantime. @param {LessonRun} run */
  async function open(run) {
    opened = undefined;
    steps.begin([]);
    toldStep = -1; // the step of this run may have the same index as that of the last one
    play.introduce({ shows: run.shows, buttons: run.buttons });
    await untilIdle();
    if (wanted !== run) return;
    play.select({ kind: "none" });
    play.service.servers = undefined;
    if (run.span) play.state.span = parseFloat(run.span) * 1e6;
    const address = new URL(location.href);
    address.hash = run.open;
    history.replaceState(null, "", address); // Back leaves the lesson, instead of going through its runs
    dispatchEvent(new PopStateEvent("popstate"));
    await untilIdle();
    if (wanted !== run) return;
    play.introduce({ ...play.introduced, since: play.state.time });
    steps.begin(run.steps ?? []);
    opened = run;
    toldLink = "";
  }

  addEventListener("message", async ({ source, data }) => {
    if (source !== window.parent || typeof data.open !== "string") return;
    const isShown = data.step !== undefined && data.open === opened?.open && steps.active();
    wanted = data;
    if (!isShown) await open(data);
    if (wanted === data && data.step !== undefined) steps.go(data.step);
  });

  function watchStep() {
    steps.showCaption();
    const step = steps.current();
    if (step !== toldStep) tell({ step });
    toldStep = step;
  }

  async function watchLink() {
    const link = play.state.playing ? play.link() : play.address.current(); // the address waits for a pause
    if (opened && link !== toldLink) {
      toldLink = link;
      tell({ link });
      try {
        if (opened.challenge) tell({ verdict: await play.call("challenge", { name: opened.challenge, link }) });
      } catch (error) {
        tell({ verdict: { solved: false, text: error instanceof Error ? error.message : String(error) } });
      }
    }
    setTimeout(watchLink, 200);
  }

  // The last verdict may be out of date until the engine can check the challenge again.
  addEventListener("connection", (event) => {
    if (/** @type {CustomEvent<boolean>} */ (event).detail) toldLink = "";
    else tell({ verdict: { solved: false, text: "The challenge cannot be checked without a connection." } });
  });

  play.draws(watchStep);
  setInterval(watchStep, 100); // step mode has its own frames
  tell({ ready: true });
  watchLink();
})();
