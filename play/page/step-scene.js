"use strict";
// The scene and the sentence of a moment in step mode. A view is trace.View, and steps is play.Steps.
(() => {
  /** @type {(s: any) => SceneServer} */
  function serverOf(s) {
    const kept = s.disk || s;
    return play.simplify({
      ...play.fromInsight(s.up ? s.insight : { summary: kept.insight.summary }), name: s.name, up: s.up, kind: play.role[s.role] || 0,
      role: s.up ? s.insight.role || s.roleName || s.text : "down", term: kept.termName, trouble: "", timer: s.waits ? 0.8 : 0, // time stands still
      first: kept.first && Math.max(kept.first, 1), last: kept.first && kept.first + kept.entries.length - 1, committed: s.committed, stored: s.stored,
      accepted: s.accepted,
      entry: (/** @type {number} */ i) => kept.entries[i - kept.first] || null,
    });
  }

  /**
   * Messages wait in a row on their link, the oldest in front.
   * @type {(view: any, marked?: number) => Scene}
   */
  play.stepScene = (view, marked) => {
    /** @type {any[]} */
    const waiting = view.messages, all = [...view.servers.keys()];
    /** @type {SceneServer[]} */
    const servers = view.servers.map(serverOf), types = [...new Set([...view.types, ...waiting.map((m) => m.type)])];
    const messages = waiting.map((m) => {
      const row = waiting.filter((other) => other.from === m.from && other.to === m.to);
      return { id: m.id, from: m.from, to: m.to, name: m.type, refusal: m.refusal, text: m.text, label: m.label, fields: m.fields, marked: m.id === marked, part: 0.78 - row.indexOf(m) * Math.min(0.3, 0.75 / row.length) };
    });
    return {
      servers, messages, clients: "", still: true, slow: new Set(), words: play.wordsOf(view.legend), recording: { messages: types, legend: view.legend },
      cut: new Set(all.flatMap((a) => all.filter((b) => view.servers[a].cut !== view.servers[b].cut).map((b) => `${a} ${b}`))),
      hasLogs: servers.some((s) => s.first), hasTimers: servers.some((s) => s.timer), types: play.messageKinds({ messages: types, legend: view.legend }, messages),
    };
  };

  /**
   * Returns the complete logs as an SVG image, or the cluster if the protocol has no logs.
   * @type {(view: any) => {text: string, width: number, height: number}}
   */
  play.stepPicture = (view) => {
    const scene = play.stepScene(view), pen = new play.SvgPen(), margin = 24;
    const inner = scene.hasLogs ? play.completeLogsSize(scene) : { width: 1000, height: 700 };
    const width = inner.width + 2 * margin, height = inner.height + 2 * margin;
    pen.box(0, 0, width, height, { fill: play.colour("paper") });
    pen.move(margin, margin, () => (scene.hasLogs ? play.drawLogs : play.drawScene)(pen, inner.width, inner.height, scene));
    return { text: pen.finish(width, height), width, height };
  };

  /** Returns the message of a view that a moment delivers. @type {(view: any, moment?: {delivered?: number}) => any} */
  play.deliveredBy = (view, moment) => view.messages.find((/** @type {any} */ m) => m.id === moment?.delivered);

  /** @type {(steps: any) => string} */
  play.describeMoment = ({ before, view, commands, moments, at }) => {
    const moment = moments[at - 1], scene = play.stepScene(view), [command] = moment.do.split(" ");
    const situation = play.describeSituation(scene, false) || (command === "state" ? "The servers' state is unchanged." : "The servers are waiting for the next step.");
    if (commands[moment.command].skipped) return `The command “${moment.do}” is no longer possible, and was skipped: ${moment.results.replace("SKIPPED", "").trim()}.`;
    if (view.broken && !before?.broken) return view.broken;
    if (command.toLowerCase() === "find") return `${moment.results[0].toUpperCase()}${moment.results.split("\n")[0].slice(1)}.`;
    if (!before || ["cluster", "log", "state"].includes(command)) return situation;
    /** @type {(one: any, other: any) => any[]} */
    const only = (one, other) => one.messages.filter((/** @type {any} */ m) => !other.messages.some((/** @type {any} */ o) => o.id === m.id));
    const message = play.deliveredBy(before, moment), lost = only(before, view), content = (/** @type {any} */ m) => m.plain || m.type;
    const late = command === "deliver" && /entries=/.test(moment.do) && /S(\d+) -> S(\d+)/.exec(moment.results);
    const m = message ? message.to : late ? Number(late[2]) - 1 : Number(/server=(\d+)/.exec(moment.do)?.[1]) - 1, name = `S${m + 1}`;
    if (message?.blocked) return `${name} never receives ${content(message)} from S${message.from + 1}: ${message.blocked === "cut" ? "the link is cut" : "the receiver is down"}.`;
    if (command === "drop") return lost.length === 1 ? `S${lost[0].to + 1} never receives ${content(lost[0])} from S${lost[0].from + 1}.` : lost.length ? `The ${lost.length} in-flight messages are dropped.` : situation;
    if (!scene.servers[m]) return { cut: play.describeWall(scene), heal: "All links are restored.", wait: "Time passes, but no timer expires." }[/** @type {"cut"} */ (command)] || situation;
    /** @type {Record<string, string>} */
    const verbs = {
      stop: "crashes and loses its in-memory state", start: "restarts from the state on its disk", crash: "crashes and restarts from the state on its disk",
      request: "receives a request from a client", read: "receives a read request from a client", transfer: "receives a request to transfer leadership",
      change: "receives a request to change the membership", force: "is forced to change the membership",
    };
    const upTo = /upto=(\d+)/.exec(moment.do)?.[1];
    const received = message && (upTo ? `a message without anything after ${scene.words.entry} ${upTo}` : content(message));
    const predicate = message ? `receives ${received} from S${message.from + 1}` : late ? `receives a late message from S${late[1]}` : verbs[command];
    // Every other command for a server fires a timer, and one timer can have multiple commands.
    const timer = before.timers.find((/** @type {any} */ t) => t.do === moment.do);
    const cause = predicate ? { predicate } : { sentence: `${timer ? `The ${timer.label}` : "A timer"} on ${name} expires` };
    const changes = command === "crash" ? [] : play.describeChanges(serverOf(before.servers[m]), scene.servers[m], scene.words);
    const sent = only(view, before).map((one) => ({ what: content(one), to: `S${one.to + 1}` }));
    return play.describeStep(cause, name, [...changes, ...play.describeSends(sent, scene.servers.length - 1), ...(moment.answered ? ["responds to the client"] : [])]);
  };

  /**
   * Returns a scene on the way from one step to the next: the delivered message arrives, then the new ones leave.
   * @type {(from: Scene, to: Scene, delivered: number | undefined, part: number) => Scene}
   */
  play.sceneBetween = (from, to, delivered, part) => {
    const turn = delivered === undefined ? 0 : 0.35, ease = (/** @type {number} */ t) => 1 - (1 - t) ** 3;
    if (part < turn) return { ...from, messages: from.messages.map((m) => (m.id === delivered ? { ...m, part: m.part + (1 - m.part) * part / turn } : m)) };
    return { ...to, messages: to.messages.map((m) => {
      const start = from.messages.find((old) => old.id === m.id)?.part ?? 0;
      return { ...m, part: start + (m.part - start) * ease((part - turn) / (1 - turn)) };
    }) };
  };
})();
