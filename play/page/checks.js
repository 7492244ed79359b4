"use strict";
// Each invariant with whether it holds at the cursor, and the faults, of which the user can remove
// their own.
(() => {
  const state = play.state, clients = new Set(["Linearizability", "Liveness", "Drain"]);

  const sign = ({ name, text, holds }) => play.make("span", { class: "sign", role: "img", title: `${name}: ${text}`, "aria-label": holds ? "holds" : "violated" }, holds ? "✓" : "✗");
  const row = (v) => play.make("li", { title: v.text, "data-holds": String(v.holds) }, sign(v), " ", play.make("span", {}, v.name, ...(v.failure ? [play.make("small", {}, v.failure)] : [])));

  // listChecks shows what is violated, the properties that the papers name, which come first, and what
  // clients see. The others are folded.
  play.listChecks = (all, label) => {
    const bad = all.filter((v) => !v.holds), good = all.filter((v) => v.holds), main = good.filter((v, i) => i < 5 || clients.has(v.name)), others = good.filter((v) => !main.includes(v));
    const shown = play.make("ul", { "aria-label": label }, ...[...bad, ...main].map(row));
    if (!others.length) return [shown];
    return [shown, play.make("details", { class: "others" }, play.make("summary", {}, `${others.length} more hold`),
      play.make("ul", { "aria-label": "More invariants" }, ...others.map(row)))];
  };

  // invariantsOf returns the invariants of a run with whether they hold after an event.
  function invariantsOf(run, event) {
    const { broken } = run.recording, failure = broken ? run.recording.why || run.recording.failure.replace(`${broken.name}: `, "") : "", all = [...run.recording.invariants];
    if (broken && !all.some((v) => v.name === broken.name)) all.push({ name: broken.name, text: failure });
    return all.map((v) => ({ ...v, holds: run.holds(v.name, event), failure: run.holds(v.name, event) ? "" : failure }));
  }

  // breaksOtherCheck reports whether a run breaks something that is no invariant, such as an expectation.
  function breaksOtherCheck(run) {
    const { broken, invariants } = run.recording;
    return Boolean(broken) && !invariants.some((v) => v.name === broken.name);
  }

  /**
   * Counts the invariants as a test's summary does, which reports linearizability and liveness separately.
   * @param {{name: string}[]} all
   */
  function describeHeld(all) {
    const separate = all.map((v) => v.name).filter((name) => clients.has(name)), count = all.length - separate.length;
    if (!count) return separate.length ? `${separate.join(" and ")} ${separate.length > 1 ? "hold" : "holds"}` : "none reported";
    const held = count > 1 ? `all ${count} hold` : "1 holds";
    return separate.length ? `${held}, plus ${separate.join(" and ")}` : held;
  }

  function showInvariants() {
    const many = state.runs.length > 1, verdict = play.find("#verdict");
    const parts = state.runs.flatMap((run, i) => {
      const all = invariantsOf(run, state.events[i]), broken = all.filter((v) => !v.holds).length;
      const head = many ? play.make("h3") : verdict, said = broken ? `${broken} violated` : describeHeld(all);
      play.setText(head, many ? `${run.recording.family}: ${said}` : said);
      head.classList.toggle("bad", broken > 0);
      const list = play.listChecks(all, `Invariants${many ? `, ${run.recording.family}` : ""}`);
      return many ? [head, ...list] : list;
    });
    if (many) play.setText(verdict, "");
    play.setText(play.find("#checks-name"), state.runs.some(breaksOtherCheck) ? "Checks" : "Invariants");
    play.find("#invariants").replaceChildren(...parts);
  }

  function showFaults() {
    const run = state.runs[0];
    play.find("#faults").replaceChildren(...run.recording.faults.map((f) => {
      const go = play.button("", () => { play.pause(); play.seek(f.start); }, { class: "plain", "aria-label": `Go to ${f.text}` });
      go.append(play.make("small", {}, play.short(f.start)), f.label);
      return play.make("li", {}, go, ...(f.own && run.recording.live ? [play.button("Remove", () => play.remove(f), { "aria-label": `Remove ${f.text}` })] : []));
    }));
    const own = run.recording.faults.filter((f) => f.own).length;
    play.setText(play.find("#faults-title"), own === run.recording.faults.length ? "Your actions" : own ? "Faults and your actions" : "Faults");
    play.find("#faults-box").hidden = !run.recording.faults.length;
  }

  let shown = "", held = "";
  play.draws(() => {
    const runs = state.runs.map((r) => play.address.split(r.recording.link).base + r.recording.fingerprint).join();
    const holds = runs + state.runs.map((r, i) => !r.recording.broken || r.holds(r.recording.broken.name, state.events[i])).join();
    if (holds !== held) { held = holds; showInvariants(); }
    if (runs !== shown) { shown = runs; showFaults(); }
  });
})();
