"use strict";
// The sentence of a run, and its steps. A step is one call of a handler with the messages that it sends.
// The buttons go from step to step, and pass those in which nothing happens but a heartbeat's arrival. Of several
// heartbeats in a row they show one.

/** @typedef {{name: string, at: number, event: number, headline: string, details?: string}} RunViolation */
/** @typedef {{events: number[], last: number, time: number}} Cursor a position in the runs; see play.state */
(() => {
  const state = play.state;
  /** @type {Record<string, string>} */
  const reasons = { cut: ": the link is cut", "machine down": ": the receiver is down", corrupt: ": the message is corrupt", overflow: ": the link's buffer is full" };

  /** Reports whether an event belongs to the step of the one before. @type {(run: any, number: number) => boolean} */
  function follows(run, number) {
    const e = run.event(number), before = run.event(number - 1);
    return Boolean(e && before) && e.t === before.t && (((e.k === "sent" || e.k === "noted") && e.m === before.m) || (e.k === "dropped" && before.k === "sent" && e.id === before.id));
  }

  /** Returns the predicate for a machine that starts. @type {(run: any, number: number) => string} */
  function describeStart(run, number) {
    const { m, t } = run.event(number);
    const isRestart = run.recording.marks.some((/** @type {any} */ mark) => mark.event === number && mark.kind === "restart");
    if (!isRestart) return "starts";
    return run.conditionAt(t - 1).wiped.includes(m) ? "restarts with an empty disk" : "restarts from the state on its disk";
  }

  /**
   * Names the fault of an event. The prefix shows that a label such as "S3 down" is a setting, which
   * may have had no effect.
   * @type {(e: any) => string}
   */
  function labelOf(e) {
    if (e.z) return `Fault ends: ${e.f}.`;
    return e.affects ? `Fault: ${e.f}.` : `${e.f[0].toUpperCase()}${e.f.slice(1)}.`;
  }

  /**
   * Describes how the start or end of a fault changes the servers or links, or returns "".
   * @type {(run: any, number: number) => string}
   */
  function describeFaultEffect(run, number) {
    const e = run.event(number), part = e.affects || e.repairs;
    if (part !== "power" && part !== "links") return "";
    const before = run.conditionAt(e.t - 1), scene = play.sceneOf(run, number, e.t);
    if (part === "power") return play.describeInterruptions(scene, before);
    if (scene.cut.size) return scene.cut.size > before.cut.length ? play.describeWall(scene) : "";
    return (before.cut.length || e.repairs) && !scene.unreliable ? "All links are restored." : "";
  }

  /**
   * Summarises the servers that have resumed at the time of an event, or returns "". A server handles all its
   * delayed events at that time, so the last step alone would omit what matters most.
   * @type {(run: any, number: number) => string}
   */
  function describeResumption(run, number) {
    const { t } = run.event(number), { paused } = run.conditionAt(t - 1);
    if (!paused.length || run.event(number + 1)?.t === t) return "";
    const { servers } = play.sceneOf(run, number, t);
    const before = (/** @type {number} */ m) => run.recording.roles[m].findLast((/** @type {any} */ turn) => turn.at < t);
    const resumed = paused.filter((/** @type {number} */ m) => before(m)?.up && servers[m].up && !servers[m].paused);
    return resumed.map((/** @type {number} */ m) => {
      const wasLeader = before(m).role === play.role.leader;
      return `${servers[m].name} has resumed${wasLeader && servers[m].kind !== play.role.leader ? " and stepped down" : ""}.`;
    }).join(" ");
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
      case "started": return step({ predicate: describeStart(run, first) }, !e.t); // a script adds clients at any time
      case "crashed": return step({ predicate: after?.wiped ? "crashes and loses its in-memory state and its disk contents" : "crashes and loses its in-memory state" }, false);
      case "fault": {
        const next = run.event(number + 1), effect = describeFaultEffect(run, number);
        const hasNextStep = next?.t === e.t && next.k !== "fault"; // that step is the fault's effect
        return { text: effect || labelOf(e), routine: hasNextStep && (!effect || next.k === "crashed"), periodic };
      }
      default: return step({ sentence: run.describe(first) }, false);
    }
  }

  /**
   * Returns the position of the next or the previous step, in whichever run it occurs.
   * @type {(runs: any[], from: Cursor, direction: number) => Promise<Cursor>}
   */
  async function findStep(runs, from, direction) {
    const current = runs[from.last], event = from.events[from.last];
    const waits = Boolean(current.event(event)) && play.isQuiet(current) && stepAt(current, event).periodic;
    /** @type {Cursor | undefined} the step to show if nothing else happens soon */
    let repetition;
    let cursor = from;
    for (let passed = 0; passed < (repetition ? 400 : 2000) * runs.length; passed++) {
      const next = await play.neighbour(runs, cursor, direction);
      if (!next) break;
      cursor = next;
      const run = runs[cursor.last], number = cursor.events[cursor.last];
      await Promise.all([-20, 0, 1].map((near) => run.load(number + near)));
      const step = number > run.first && !follows(run, number + 1) && stepAt(run, number);
      if (!step || step.routine) continue;
      if (!waits || !step.periodic) return cursor;
      repetition ??= cursor;
    }
    return repetition ?? cursor;
  }

  /** Moves to the next or the previous step. @param {number} direction */
  play.stepBy = async (direction) => {
    if (play.lessonSteps?.moveBy(direction)) return undefined;
    if (play.service.shown()) return play.service.stepBy(direction);
    play.pause();
    const { runs } = state, cursor = await play.busy(() => findStep(runs, play.gliding() ?? play.cursor(), direction));
    return cursor && state.runs === runs ? play.glide(cursor) : undefined;
  };

  /** Returns what to say while a quiet run plays: the last news for a moment, and then the situation. @type {(run: any, event: number, time: number) => string} */
  function news(run, event, time) {
    const scene = play.sceneOf(run, event, time), since = time - 2.5 * run.latency(event), servers = scene.servers.length;
    for (let n = event; run.event(n)?.t > since; n--) {
      const e = run.event(n), client = e.m >= servers, leader = scene.servers[e.m]?.kind === play.role.leader;
      if (follows(run, n + 1) && n < event) continue;
      const resumption = e.k !== "fault" && describeResumption(run, n);
      if (resumption) return resumption;
      if (e.k === "fault" || e.k === "crashed" || (e.k === "started" && e.t) || client || (e.k === "sent" && e.p >= servers) || (e.k === "dropped" && e.r === "filtered")
        || (leader && play.marks(run, "election").some((/** @type {any} */ m) => m.at === e.t))) {
        const step = stepAt(run, n);
        if (!step.routine) return step.effects || step.text; // there is little time to read
      }
    }
    return play.describeSituation(scene);
  }

  /**
   * Describes the latest mark during playback, or returns "" if that would be out of date.
   * @type {(run: any, mark: any, time: number) => string}
   */
  function describeMark(run, mark, time) {
    if (mark.kind === "violation") return ""; // playback has already paused there
    if (!["fault", "crash", "restart"].includes(mark.kind)) return mark.text;
    const e = run.event(mark.event);
    if (!e) return "";
    if (mark.kind !== "fault") return stepAt(run, mark.event).text;
    const hasEnded = run.recording.faults.some((/** @type {any} */ f) => f.start === mark.at && f.start < f.end && run.endOf(f) <= time);
    return hasEnded ? "" : labelOf(e);
  }

  /**
   * Returns the caption for a violation at or before an event.
   * @type {(run: any, violation: RunViolation, event: number) => string}
   */
  play.describeViolation = (run, violation, event) => {
    const hasStopped = run.recording.stopped && event === run.recording.events;
    return hasStopped ? `${violation.headline} The run has stopped.` : violation.headline;
  };

  /** Returns the last event of the latest step that is not routine, if it is loaded. @type {(run: any, event: number) => number | undefined} */
  function latestStep(run, event) {
    for (let n = event; n > run.first && run.event(n); n--) {
      if (!follows(run, n + 1) && !stepAt(run, n).routine) return n;
    }
    return undefined;
  }

  /**
   * Returns the caption of a run after an event, and whether it reports a violation. A run that is waiting
   * for the other run keeps the caption of its latest step.
   * @type {(run: any, event: number, time: number, playing: boolean, isWaiting?: boolean) => {text: string, bad?: boolean}}
   */
  play.captionOf = (run, event, time, playing, isWaiting = false) => {
    /** @type {RunViolation | undefined} */
    const violation = run.violationsAt(event, time).at(-1);
    const isAtEnd = event === run.recording.events;
    if (violation && (violation.event === event || isAtEnd)) return { text: play.describeViolation(run, violation, event), bad: true };
    const kept = isWaiting && latestStep(run, event);
    if (kept) return play.captionOf(run, kept, run.time(kept), false);
    const marks = play.marks(run, "");
    const mark = marks[play.countUntil(marks, event, (/** @type {any} */ m) => m.event) - 1];
    const situation = () => play.describeSituation(play.sceneOf(run, event, time));
    if (playing) {
      const latest = (play.isQuiet(run) && news(run, event, time)) || (mark && describeMark(run, mark, time));
      return { text: latest || situation() || "The run has begun." };
    }
    if (!run.event(event) || !run.event(event).t) return { text: situation() || "The run begins." };
    const step = stepAt(run, event), unseen = step.routine && !play.shows("heartbeats");
    const isPast = unseen || time - run.time(event) > 1e6;
    const text = (isPast && situation()) || step.text;
    const resumption = time === run.time(event) && run.event(event).k !== "fault" && describeResumption(run, event);
    return { text: resumption ? `${resumption} ${text}` : text };
  };
})();
