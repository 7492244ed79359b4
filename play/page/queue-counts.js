"use strict";
// The message counts of a queue or a log, which the run command also prints. They describe the whole run.
(() => {
  /** The fields of lab.QueueCounts, with their labels. The first five are shown even if they are zero. */
  const labels = Object.entries({
    confirmed: "confirmed",
    delivered: "delivered",
    neverDelivered: "never delivered",
    duplicated: "delivered more than once",
    reordered: "out of order",
    left: "still queued",
    redelivered: "redeliveries",
    workedTwice: "processed more than once",
    worksAtOnce: "concurrent processing",
    refused: "acknowledged too late",
    deadLetters: "dead letters",
    maxDepth: "max depth",
    maxLag: "max lag",
  });
  const alwaysShown = 5;

  /** @param {Record<string, number>} counts */
  function table(counts) {
    const rows = labels.filter(([field], i) => i < alwaysShown || counts[field] > 0);
    return play.make("dl", {}, ...rows.flatMap(([field, label]) => [play.make("dt", {}, label), play.make("dd", {}, counts[field].toLocaleString("en"))]));
  }

  let shown = "";
  play.draws(() => {
    /** @type {(Record<string, number> | undefined)[]} */
    const all = play.state.runs.map((/** @type {any} */ run) => run.recording.queue);
    const look = JSON.stringify(all.map((counts, i) => [counts, play.nameOf(i)]));
    if (look === shown) return;
    shown = look;
    const heading = (/** @type {number} */ i) => (all.length > 1 ? play.make("h3", {}, play.nameOf(i)) : "");
    play.find("#counts").replaceChildren(...all.flatMap((counts, i) => (counts ? [heading(i), table(counts)] : [])));
    play.find("#counts-box").hidden = !all.some(Boolean);
  });
})();
