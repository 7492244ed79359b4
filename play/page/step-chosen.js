"use strict";
// Two boxes below the picture of Paxos for one value: what is chosen, and which machines know that.

/** @typedef {{value: string, acceptedBy: string[], knownTo: string[]}} ChosenValue see trace.Choice */
(() => {
  const lists = new Intl.ListFormat("en-GB");

  /** More than one line means more than one value. @type {(title: string, lines: string[], empty: string) => HTMLElement} */
  function box(title, lines, empty) {
    const state = ["none", "one"][lines.length] ?? "several";
    const texts = (lines.length ? lines : [empty]).map((line) => play.make("dd", {}, line));
    return play.make("div", { class: state }, play.make("dt", {}, title), ...texts);
  }

  /** @type {(chosen: ChosenValue[] | null) => HTMLElement[]} */
  play.chosenBoxes = (chosen) => {
    if (!chosen) return [];
    const known = chosen.filter((c) => c.knownTo.length);
    return [
      box("Chosen", chosen.map((c) => `${c.value}, accepted by ${lists.format(c.acceptedBy)}`), "nothing"),
      box("Known to be chosen", known.map((c) => `${c.value}, known to ${lists.format(c.knownTo)}`), "nothing"),
    ];
  };
})();
