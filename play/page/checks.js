"use strict";
// The result for each property at the cursor, and the faults, of which the user can remove their own.
// A property is ticked only if the engine reports that a checker accepted the run up to the cursor.

/** @typedef {{name: string, text: string, result: "holds" | "violated" | "unknown" | "waived", failure?: string, doubt?: string}} CheckResult */
(() => {
  const state = play.state, clients = new Set(["Linearizability", "Liveness", "Drain"]);
  const signs = { holds: "✓", violated: "✗", unknown: "?", waived: "–" }, holdsAttribute = { holds: "true", violated: "false", unknown: "unknown", waived: "waived" };

  const sign = ({ name, text, result }) => play.make("span", { class: "sign", role: "img", title: `${name}: ${text}`, "aria-label": result }, signs[result]);
  const row = (v) => play.make("li", { title: v.text, "data-holds": holdsAttribute[v.result] }, sign(v), " ", play.make("span", {}, v.name, ...(v.failure ? [play.make("small", {}, v.failure)] : [])));
  /** @type {(all: CheckResult[], result: string) => CheckResult[]} */
  const withResult = (all, result) => all.filter((v) => v.result === result);

  /** @type {(all: CheckResult[], summary: string, label: string) => HTMLElement[]} */
  function folded(all, summary, label) {
    if (!all.length) return [];
    return [play.make("details", { class: "others" }, play.make("summary", {}, summary), play.make("ul", { "aria-label": label }, ...all.map(row)))];
  }

  // listChecks shows what is violated, the properties that the papers name, which come first, and what
  // clients see. The others are folded. A brief list, which leaves space for a second run, folds all that hold.
  play.listChecks = (all, label, isBrief = false) => {
    const isListed = (v) => v.result === "unknown" || (v.result === "holds" && !isBrief);
    const bad = [...withResult(all, "violated"), ...withResult(all, "waived")], main = all.filter((v, i) => isListed(v) && (i < 5 || clients.has(v.name)));
    const others = all.filter((v) => !main.includes(v)), held = withResult(others, "holds"), unknown = withResult(others, "unknown");
    const doubts = new Set(withResult(all, "unknown").map((v) => v.doubt));
    return [
      play.make("ul", { "aria-label": label }, ...[...bad, ...main].map(row)),
      ...folded(held, isBrief ? "Properties that hold" : `${held.length} more ${held.length > 1 ? "hold" : "holds"}`, "More invariants"),
      ...folded(unknown, `${unknown.length} more ${unknown.length > 1 ? "are" : "is"} unknown`, "Invariants with an unknown result"),
      ...(doubts.size ? [play.make("p", { class: "note" }, [...doubts].join(" "))] : []),
    ];
  };

  /**
   * Returns the result for each property of a run at the cursor, and for any other check that has failed by then.
   * @type {(run: any, event: number, time: number) => CheckResult[]}
   */
  function resultsOf(run, event, time) {
    const { properties, length } = run.recording, violations = run.violationsAt(event, time);
    const unlisted = new Set(violations.map((v) => v.name).filter((name) => !properties.some((p) => p.name === name)));
    return [...properties, ...[...unlisted].map((name) => ({ name, text: name }))].map(({ name, text, heldUntil, doubt, waived }) => {
      const violation = violations.findLast((v) => v.name === name);
      if (violation) return { name, text, result: "violated", failure: [violation.headline.replace(`${name}: `, ""), violation.details].filter(Boolean).join("\n") };
      if (waived) return { name, text, result: "waived", failure: doubt };
      // In a comparison, the cursor can pass the end of the shorter run.
      return Math.min(time, length) < heldUntil ? { name, text, result: "holds" } : { name, text, result: "unknown", doubt };
    });
  }

  // breaksOtherCheck reports whether a run breaks something that is no invariant, such as an expectation.
  function breaksOtherCheck(run) {
    const { violations, properties } = run.recording;
    return violations.some((v) => !properties.some((p) => p.name === v.name));
  }

  /**
   * Counts the invariants as a test's summary does, which reports linearizability and liveness separately.
   * @param {CheckResult[]} all
   */
  function summarise(all) {
    const violated = withResult(all, "violated").length, unknown = withResult(all, "unknown").length, waived = withResult(all, "waived").length;
    if (violated) return `${violated} violated`;
    const names = withResult(all, "holds").map((v) => v.name), separate = names.filter((name) => clients.has(name)), count = names.length - separate.length;
    const isAll = count === all.filter((v) => !clients.has(v.name)).length;
    const invariants = count > 1 ? `${isAll ? "all " : ""}${count} hold` : "1 holds", guarantees = separate.join(" and ");
    let held = guarantees && `${guarantees} ${separate.length > 1 ? "hold" : "holds"}`;
    if (count) held = guarantees ? `${invariants}, plus ${guarantees}` : invariants;
    return [held, waived && `${waived} waived`, unknown && `${unknown} unknown`].filter(Boolean).join("; ") || "none reported";
  }

  /** @param {CheckResult[][]} results of each run */
  function showInvariants(results) {
    const many = state.runs.length > 1, verdict = play.find("#verdict");
    const parts = state.runs.flatMap((run, i) => {
      const head = many ? play.make("h3") : verdict, said = summarise(results[i]);
      play.setText(head, many ? `${play.nameOf(i)}: ${said}` : said);
      head.classList.toggle("bad", withResult(results[i], "violated").length > 0);
      const list = play.listChecks(results[i], `Invariants${many ? `, ${play.nameOf(i)}` : ""}`, many);
      return many ? [head, ...list] : list;
    });
    if (many) play.setText(verdict, "");
    play.setText(play.find("#checks-name"), state.runs.some(breaksOtherCheck) ? "Checks" : "Invariants");
    play.find("#invariants").replaceChildren(...parts);
  }

  /** Returns the list item for a fault. @type {(run: any, fault: any, prefix: string) => HTMLElement} */
  function faultItem(run, f, prefix) {
    const go = play.button("", () => { play.pause(); play.seek(f.start); }, { class: "plain", "aria-label": `Go to ${prefix}${f.text}` });
    go.append(play.make("small", {}, play.short(f.start)), prefix + f.label);
    const remove = f.own && run.recording.live && play.button("Remove", () => play.remove(f), { "aria-label": `Remove ${prefix}${f.text}` });
    return play.make("li", {}, go, remove || "");
  }

  // showFaults lists the faults of all runs. A fault that is not the same in every run names its run.
  function showFaults() {
    const isSame = (a, b) => a.label === b.label && Math.abs(a.start - b.start) <= 1e6;
    const isShared = (f) => state.runs.every((run) => run.recording.faults.some((other) => isSame(f, other)));
    const all = state.runs.flatMap((run, i) => run.recording.faults.filter((f) => !i || !isShared(f)).map((f) => ({ run, f, prefix: isShared(f) ? "" : `${play.nameOf(i)}: ` })));
    all.sort((a, b) => a.f.start - b.f.start);
    play.find("#faults").replaceChildren(...all.map(({ run, f, prefix }) => faultItem(run, f, prefix)));
    const own = all.filter(({ f }) => f.own).length;
    play.setText(play.find("#faults-title"), own === all.length ? "Your actions" : own ? "Faults and your actions" : "Faults");
    play.find("#faults-box").hidden = !all.length;
  }

  let shown = "", held = "";
  play.draws(() => {
    const runs = state.runs.map((r) => play.address.split(r.recording.link).base + r.recording.fingerprint).join();
    const results = state.runs.map((run, i) => resultsOf(run, state.events[i], state.time));
    const holds = runs + results.flat().map((v) => v.result + (v.failure ?? v.doubt)).join();
    if (holds !== held) { held = holds; showInvariants(results); }
    if (runs !== shown) { shown = runs; showFaults(); }
  });
})();
