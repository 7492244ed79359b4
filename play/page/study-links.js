"use strict";
// The links from a study to the player. The engine repeats a run to find the moment of a point, so a link gets its
// exact address only when it may be needed. Until then, a part has the address of its point, and a point that of its
// first run.

(() => {
  /** @type {StudyRequest} */
  let request;
  let known = 0; // the number of seeds that the figures show
  /** @type {Map<string, Promise<string>>} The addresses that the engine was asked for. */
  let asked = new Map();
  /** @type {Map<string, string>} */
  let found = new Map();

  const inPlayer = (/** @type {string} */ link) => `index.html#${encodeURI(link)}`;

  /** Returns the exact address of a choice, or else that of its whole point, if one is known. @param {string} choice */
  const bestKnown = (choice) => found.get(choice) ?? found.get(JSON.stringify({ ...JSON.parse(choice), part: "" }));

  /**
   * Forgets all addresses, since other runs are typical now.
   * @param {StudyRequest} latest
   * @param {number} seeds
   */
  function reset(latest, seeds = 0) {
    request = latest;
    known = seeds;
    asked = new Map();
    found = new Map();
  }

  /**
   * Returns the attributes of the link to a run of a point, or to one that has a part.
   * @param {StudyCurve} curve
   * @param {StudyPoint} point
   */
  function attributes(curve, point, part = "") {
    const choice = JSON.stringify({ point: point.id, part, seed: point.seed });
    const settings = [...request.set, ...(point.settings ?? [])];
    const first = play.newLink(request.scenario, curve.protocol, point.seed ?? (request.seed || 1), settings.join(";"));
    return { href: bestKnown(choice) ?? inPlayer(first), "data-run": choice, "data-point": point.id, "data-part": part };
  }

  /** @param {string} choice */
  async function ask(choice) {
    const current = found;
    const question = { request, known, ...JSON.parse(choice) };
    let exact = "";
    while (!exact) { // a restarted engine first repeats the study, with one run per call
      if (question.request !== request) throw new Error("The study changed before the run was found.");
      exact = await play.call("study-link", question);
    }
    const address = inPlayer(exact);
    current.set(choice, address);
    if (current !== found) return address;
    for (const link of document.querySelectorAll("a[data-run]")) {
      const best = bestKnown(String(link.getAttribute("data-run")));
      if (best) link.setAttribute("href", best);
    }
    return address;
  }

  /** Returns the exact address of a link. @param {Element} link */
  function addressOf(link) {
    const choice = link.getAttribute("data-run") ?? "";
    const address = asked.get(choice) ?? ask(choice);
    asked.set(choice, address);
    return address;
  }

  /**
   * Gives some links their exact addresses, one after the other, so that a click needn't wait for all of them.
   * @param {Iterable<Element>} links
   */
  async function prepare(links) {
    const current = asked;
    for (const link of links) {
      if (current !== asked) return;
      await addressOf(link).catch(() => {}); // a click on the link shows the error
    }
  }

  /** @param {MouseEvent} event */
  async function follow(event) {
    const link = /** @type {Element} */ (event.target).closest("a[data-run]");
    if (!link || event.defaultPrevented || event.button > 1 || found.has(link.getAttribute("data-run") ?? "")) return;
    event.preventDefault();
    document.body.setAttribute("aria-busy", "true");
    try {
      const address = await addressOf(link);
      if (event.ctrlKey || event.metaKey || event.shiftKey || event.button === 1) open(address);
      else location.assign(address);
    } catch (error) {
      play.complain(/** @type {Error} */ (error).message);
    } finally {
      document.body.removeAttribute("aria-busy");
    }
  }

  addEventListener("click", follow);
  addEventListener("auxclick", follow);
  play.studyLinks = { reset, attributes, prepare, inPlayer };
})();
