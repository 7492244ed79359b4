"use strict";
// The sentence of a run, and its steps. A step is one call of a handler with the messages that it sends.
// The buttons go from step to step, and pass those in which nothing happens but a heartbeat's arrival. Of several
// heartbeats in a row they show one.
(() => {
  const state = play.state;
  /** @type {Record<string, string>} */
  const reasons = { cut: ": the link is cut", "machine down": ": the receiver is down", corrupt: ": the message is corrupt", overflow: ": the link's buffer is full" };

  /** Reports whether an event belongs to the step of the one before. @type {(run: any, number: number) => boolean} */
  function follows(run, number) {
    const e = run.event(number), before = run.event(number - 1);
    return Boolean(e && before) && e.t === before.t && (((e.k === "sent" || e.k === "noted") && e.m === before.m) || (e.k === "dropped" && before.k === "sent" && e.id === before.id));
  }

  /** Describes the step with an event. @type {(run: any, number: number) => {text: string, routine: boolean, effects?: string, periodic: boolean}} */
  function stepAt(run, number) {
    let first = number;
    while (follows(run, first)) first--;
    const e = run.event(first), name = run.name(e.m), words = play.wordsOf(run.recording.legend), servers = run.recording.servers.length;
    const events = Array.from({ length: number - first + 1 }, (_, i) => run.event(first + i)), content = (/** @type {any} */ m) => m.s || m.n;
    const [before, after] = e.m >= 0 && e.m < servers ? [first - 1, number].map((n) => play.serverAt(run, e.m, n, e.t)) : [];
    const changes = before ? play.describeChanges(before, after, words) : [], sent = events.filter((m) => m.k === "sent" && play.showsMessage(m));
    const effects = [...changes, ...play.describeSends(sent.map((m) => ({ what: content(m), to: run.name(m.p) })), servers - 1)];
    const periodic = e.k === "expired" && Boolean(before) && !changes.length;
    /** @type {(cause: Cause, routine: boolean) => ReturnType<typeof stepAt>} */
    const step = (cause, routine) => ({ text: play.describeStep(cause, name, effects) || `${run.describe(number)}.`, routine, effects: play.describeStep({}, name, effects), periodic });
    switch (e.k) {
      case "delivered": return step({ predicate: `receives ${content(e)} from ${run.name(e.p)}` }, e.h && !changes.length && sent.every((m) => m.h));
      case "dropped": {
        const reason = e.r || "";
        return step({ sentence: `${run.name(e.p)} never receives ${content(e)} from ${name}${reasons[reason] || ""}` }, e.h && reason !== "filtered");
      }
      case "expired": return step(before && (e.n === words.timer || before.kind !== after.kind || !words.term) ? { sentence: `The ${e.n} on ${name} expires` } : {}, !effects.length);
      case "synced": return step({ predicate: e.x ? "fails to sync its disk" : "completes a disk sync" }, !effects.length && !e.x);
      case "started": return step({ predicate: e.t && e.m < servers ? "restarts from the state on its disk" : "starts" }, !e.t); // a script adds clients at any time
      case "crashed": return step({ predicate: "crashes and loses its in-memory state" }, false);
      case "fault": {
        const next = run.event(number + 1), label = e.f, fault = run.recording.faults.find((/** @type {any} */ f) => f.label === label && f.start === e.t);
        const wall = fault?.links.length && !fault.repairs && play.describeWall(play.sceneOf(run, number, e.t));
        const links = wall || (fault?.repairs === "links" && !play.sceneOf(run, number, e.t).cut.size && "All links are restored.");
        return { text: links || `${e.z ? "Fault ends: " : ""}${label}.`, routine: !links && next?.t === e.t && next.k !== "fault", periodic }; // the next step is its effect
      }
      default: return step({ sentence: run.describe(first) }, false);
    }
  }

  /** Moves to the next or the previous step. @param {number} direction */
  play.stepBy = async (direction) => {
    if (play.lessonSteps?.moveBy(direction)) return undefined;
    if (play.service.shown()) return play.service.stepBy(direction);
    play.pause();
    const [run, other] = state.runs;
    if (other) return play.advance(direction);
    let number = play.gliding() ?? state.events[0], repetition = 0; // the step to show if nothing else happens soon
    const waits = Boolean(run.event(number)) && play.isQuiet(run) && stepAt(run, number).periodic;
    await play.busy(async () => {
      for (let passed = 0; passed < (repetition ? 400 : 2000); passed++) {
        if (direction > 0 && number + 20 > run.last) await run.rest;
        if (direction > 0 ? number >= run.last : number <= run.first) break;
        number += direction;
        await Promise.all([-20, 0, 1].map((near) => run.load(number + near)));
        if (number === run.first) break;
        const step = !follows(run, number + 1) && stepAt(run, number);
        if (!step || step.routine) continue;
        repetition = waits && step.periodic ? repetition || number : 0;
        if (!repetition) break;
      }
    });
    return play.glide(repetition || number);
  };

  /** Returns what to say while a quiet run plays: the last news for a moment, and then the situation. @type {(run: any, event: number) => string} */
  function news(run, event) {
    const scene = play.sceneOf(run, event, state.time), since = state.time - 2.5 * run.latency(event), servers = scene.servers.length;
    for (let n = event; run.event(n)?.t > since; n--) {
      const e = run.event(n), client = e.m >= servers, leader = scene.servers[e.m]?.kind === play.role.leader;
      if (follows(run, n + 1) && n < event) continue;
      if (e.k === "fault" || e.k === "crashed" || (e.k === "started" && e.t) || client || (e.k === "sent" && e.p >= servers) || (e.k === "dropped" && e.r === "filtered")
        || (leader && play.marks(run, "election").some((/** @type {any} */ m) => m.at === e.t))) {
        const step = stepAt(run, n);
        if (!step.routine) return step.effects || step.text; // there is little time to read
      }
    }
    return play.describeSituation(scene);
  }

  let told = "", changedAt = -Infinity, toldOf = "";
  play.draws(() => {
    if (play.service.shown()) { told = ""; return; } // it has its own sentences
    const i = state.runs[state.last] ? state.last : 0, run = state.runs[i], event = state.events[i], live = state.playing && play.isQuiet(run);
    const key = `${play.introduced.shows} ${i} ${event} ${run.recording.link} ${state.playing} ${state.playing ? live && Math.round(state.time / 2e6) : state.time}`;
    if (key === told || play.gliding() !== undefined || (state.playing && toldOf === run.recording.link && performance.now() - changedAt < 1200)) return;
    const line = play.find("#said"), old = line.textContent;
    told = key;
    toldOf = run.recording.link;
    const name = state.runs.length > 1 ? `${run.recording.family}: ` : "", marks = state.playing ? play.marks(run, "") : run.recording.marks;
    const mark = marks[play.countUntil(marks, event, (/** @type {any} */ m) => m.event) - 1], situation = () => play.describeSituation(play.sceneOf(run, event, state.time));
    if (mark?.kind === "violation" && (mark.event === event || state.playing)) play.say(name + (run.recording.why || mark.text), true);
    else if (state.playing) play.say(name + ((live && news(run, event)) || mark?.text || situation() || "The run has begun."));
    else if (!run.event(event) || !run.event(event).t) play.say(name + (situation() || "The run begins."));
    else {
      const step = stepAt(run, event), unseen = step.routine && !play.shows("heartbeats");
      play.say(name + ((unseen || state.time - run.time(event) > 1e6) && situation() || step.text));
    }
    if (line.textContent !== old) changedAt = state.playing ? performance.now() : -Infinity;
    if (!state.playing) line.title = run.describe(event);
  });
})();
