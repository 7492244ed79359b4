"use strict";
// The two subjects, consensus and queues, and the menu of their scenarios.

/** @typedef {{name: string, title: string, group: string, subject: string, protocols: string[]}} MenuScenario */
(() => {
  /** The last link of each subject. @type {Map<string, string>} */
  const last = new Map();
  const buttons = () => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("[data-subject]"));

  /** @type {(name: string) => MenuScenario | undefined} */
  play.scenarioOf = (name) => play.catalogue?.scenarios.find((/** @type {MenuScenario} */ s) => s.name === name);

  /** Returns the link with which a subject begins. @param {string} subject */
  play.firstLinkOf = (subject) => {
    const { name, protocols } = play.catalogue.scenarios.find((/** @type {MenuScenario} */ s) => s.subject === subject);
    return play.newLink(name, protocols[0], 1);
  };

  /** Marks the button of a scenario's subject, or none. @param {string} [name] */
  play.markSubject = (name) => {
    const subject = name && play.scenarioOf(name)?.subject;
    for (const button of buttons()) button.ariaPressed = String(button.dataset.subject === subject);
  };

  /** Returns to the last run of a subject, or begins it. @param {string} subject */
  function openSubject(subject) {
    const shown = play.scenarioOf(play.state.runs[0]?.recording.scenario);
    if (shown) last.set(shown.subject, play.link());
    location.hash = last.get(subject) ?? play.firstLinkOf(subject);
  }

  play.listScenarios = () => {
    /** @type {MenuScenario[]} */
    const all = play.catalogue.scenarios;
    for (const label of new Set(all.map((s) => s.group))) {
      const options = all.filter((s) => s.group === label).map((s) => play.make("option", { value: s.name, title: s.name }, s.title));
      play.find("#scenario").append(play.make("optgroup", { label }, ...options));
    }
    for (const button of buttons()) button.addEventListener("click", () => openSubject(String(button.dataset.subject)));
  };
})();
