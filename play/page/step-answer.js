"use strict";
// The answer of the command find in step mode, and the warnings of any command.

/** @typedef {{shows: string, commands: string[], link: string}} FoundRun */
/** @typedef {{lines: string[], runs: FoundRun[], warnings: string[]}} StepAnswer */
(() => {
  const warning = "  WARNING ";

  /** Returns what to show at the current moment of play.Steps. @type {(steps: any) => StepAnswer} */
  play.stepAnswer = ({ moments, at, view, warnings }) => {
    /** @type {{do: string, results: string}} */
    const moment = moments[at - 1];
    const lines = /^find\b/i.test(moment.do) ? moment.results.split("\n").slice(1) : [];
    return { lines: lines.filter((line) => line && !line.startsWith(warning)), runs: view.runs ?? [], warnings: warnings ?? [] };
  };

  /** A run becomes a link, so that the browser's Back button returns to the question. @type {(answer: StepAnswer) => HTMLElement[]} */
  play.showAnswer = ({ lines, runs, warnings }) => {
    const left = [...runs];
    const rows = lines.map((line) => {
      const text = line.trim();
      const run = text.startsWith("run:") && left.shift();
      const content = run ? play.make("a", { href: `#${run.link}` }, `Watch: ${run.shows}`) : text;
      return play.make("p", { class: line.startsWith("    ") ? "reason" : undefined }, content);
    });
    return [...warnings.map((text) => play.make("p", { class: "bad" }, `Warning: ${text}.`)), ...rows];
  };
})();
