"use strict";
// A scene is a cluster at one moment, as the pictures and the sentence need it. A run gives one for each
// time, and step mode one for each step (step-scene.js). Servers are counted from 0.

/**
 * @typedef {object} LogEntry
 * @property {string} term empty if a Paxos server has learned the value without its ballot
 * @property {string} text
 * @property {string} [hiddenTerm] the term, if the lesson has not introduced terms
 */
/**
 * @typedef {object} SceneServer
 * @property {string} name
 * @property {boolean} up
 * @property {boolean} [paused] it is up, but a fault has suspended it
 * @property {boolean} [wiped] it is down, and will start with an empty disk
 * @property {number} kind see play.role
 * @property {string} role
 * @property {string} term
 * @property {string} summary see node.Insight; of the disk if the server is down
 * @property {string} [accepted] the value of an acceptor in step mode, such as "A"
 * @property {string} trouble "paused", or the kind of another fault that affects it
 * @property {number} timer the part of its timer that is left; 0 if it isn't set
 * @property {number[]} votes
 * @property {number} needed
 * @property {string} vote what they are called, if not as usual
 * @property {{server: number, match: number, next?: number}[]} followers
 * @property {number} first the log has the entries from first to last; first is 0 if there is no log
 * @property {number} last
 * @property {number} committed
 * @property {number} stored a server that is down may have lost the entries after this one
 * @property {(index: number) => LogEntry | null} entry
 */
/**
 * @typedef {object} SceneMessage
 * @property {number} id
 * @property {number} from a server, or a higher number for a client
 * @property {number} to
 * @property {string} name of its type
 * @property {boolean} [refusal]
 * @property {string} text
 * @property {string} [label] beside it in the picture
 * @property {string} [fields] a line "name: value" for each, if they are known
 * @property {number} part how far it has come, from 0 to 1
 * @property {number} [lostAt] where it gets lost
 * @property {boolean} [gone] it has been lost already
 * @property {boolean} [routine] a heartbeat, or the answer to one
 * @property {boolean} [marked] it is selected, or the next step delivers it
 */
/** @typedef {{text: string, name?: string, refusal?: boolean, distance?: number}} MessageKind */
/** @typedef {{vote: string, entry: string, committed: string, timer: string, match: string, next: string, term: string}} Words */
/**
 * @typedef {object} Scene
 * @property {SceneServer[]} servers
 * @property {string} clients their label, or ""
 * @property {SceneMessage[]} messages
 * @property {Set<string>} cut links as "from to"
 * @property {Set<string>} slow links on which some messages are lost or late
 * @property {boolean} [unreliable] a fault may lose or delay messages on links that are not cut
 * @property {boolean} hasLogs
 * @property {boolean} hasTimers
 * @property {MessageKind[]} types of the messages, for the key
 * @property {Words} words
 * @property {{messages: string[], legend: object}} recording for play.message
 * @property {boolean} [still] messages wait for the user
 */
(() => {
  /** @type {(legend: {words?: Partial<Words>}) => Words} */
  play.wordsOf = (legend) => ({ vote: "vote", entry: "entry", committed: "committed", timer: "timer", match: "last acknowledged entry", next: "", term: "", ...legend.words });

  /**
   * Returns the parts of a SceneServer that come from a node.Insight, in which servers are counted from 1.
   * @param {{summary?: string, votes?: number[], needed?: number, vote?: string, followers?: SceneServer["followers"]}} insight
   */
  play.fromInsight = ({ summary = "", votes = [], needed = 0, vote = "", followers = [] }) =>
    ({ summary, needed, vote, votes: votes.map((id) => id - 1), followers: followers.map((f) => ({ ...f, server: f.server - 1 })) });

  /** @type {(run: any, m: number, event: number, time: number, faults?: any[]) => SceneServer} */
  play.serverAt = (run, m, event, time, faults = []) => play.simplify(wholeServerAt(run, m, event, time, faults), run.state(m, event)?.q);

  /** @type {(run: any, m: number, event: number, time: number, faults: any[]) => SceneServer} */
  function wholeServerAt(run, m, event, time, faults) {
    const v = run.state(m, event)?.v || {}, insight = run.insight(m, event), mine = faults.filter((f) => f.servers.includes(m));
    const condition = run.conditionAt(time), paused = Boolean(v.up) && condition.paused.includes(m), wiped = !v.up && condition.wiped.includes(m);
    const server = {
      paused, wiped,
      ...play.fromInsight(insight), name: run.recording.servers[m], up: Boolean(v.up), kind: v.kind || 0, role: insight.role || v.role || "", term: v.term || "",
      trouble: paused ? "paused" : mine.find((f) => v.up && f.end > time && f.kind !== "crash" && !f.pauses && !f.links.length)?.kind || "",
      timer: insight.deadline ? play.geometry.clamp((insight.deadline - time) / insight.timeout, 0.001, 1) : 0,
      first: v.first || 0, last: v.last || 0, committed: v.committed || 0, stored: 0, entry: (/** @type {number} */ i) => run.entry(m, i, event),
    };
    if (!insight.disk) return server;
    /** @type {any[]} */
    const earlier = run.recording.faults.filter((/** @type {any} */ f) => f.start <= time && (f.servers.includes(m) || !f.servers.length));
    const damaged = earlier.some((f) => f.damages);
    if (wiped) return { ...server, summary: "wiped", first: Math.min(insight.disk.first, 1) };
    return { ...server, ...insight.disk, ...(damaged && { stored: 0, summary: "may be corrupt" }) };
  }

  /**
   * Lists the messages under way, and those that were lost a moment ago. The simulator loses a message when it
   * is sent or when it arrives, but the picture shows it flying to the wall.
   * @type {(run: any, event: number, time: number) => SceneMessage[]}
   */
  function messagesAt(run, event, time) {
    const i = run.index(event), usual = run.latency(event), found = new Map();
    for (const part of [run.parts[i - 1], run.parts[i]]) {
      for (const f of part ? part.flights : []) {
        const gone = f.arrived <= event;
        if (!play.showsMessage(f.event)) continue;
        if (f.left > event || (gone && !(f.lost && time < f.end + usual))) continue;
        const took = f.end === undefined ? usual : f.end - f.sent, takes = Math.max(f.lost ? Math.max(took, usual) : took, 1);
        const lostAt = f.lost ? took / takes || 0.5 : undefined;
        const label = play.shows("key") ? f.event.l : !f.event.h && play.plainWords(f.event);
        const text = f.event.l ? `${f.name} ${f.event.l}` : f.event.x; // only the label spells out a command
        found.set(f, { id: f.event.id, from: f.from, to: f.to, name: f.name, refusal: f.refusal, text, label, part: (time - f.sent) / takes, lostAt, gone, routine: f.event.h });
      }
    }
    return [...found.values()];
  }

  /**
   * Lists the message types for the key. Beside a lesson, these are the ones that the student has seen.
   * @type {(run: any, event: number, time: number) => MessageKind[]}
   */
  function typesAt(run, event, time) {
    const part = run.part(event);
    if (!part || !play.shows("key")) return [];
    const { since } = play.introduced;
    const seen = since === undefined ? part.flights : [...part.flights].filter((f) => f.left <= event && !(f.end < since) && play.showsMessage(f.event));
    return play.messageKinds(run.recording, seen, time, time);
  }

  /** @type {{key: unknown[], scene: Scene}[]} */
  let recent = []; // each part of the page asks for the same scenes
  /** @type {(run: any, event: number, time: number) => Scene} */
  play.sceneOf = (run, event, time) => {
    const part = run.part(event), key = [run.recording, part, event, time, play.introduced], known = recent.find((r) => r.key.every((k, i) => k === key[i]));
    if (known) return known.scene;
    /** @type {any[]} */
    const faults = run.faultsAt(time), { servers, clients, legend } = run.recording;
    const setOf = (/** @type {number[][]} */ links) => new Set(links.map((link) => link.join(" ")));
    const slow = setOf(faults.filter((f) => f.byType).flatMap((f) => f.links));
    const actsAnywhere = (/** @type {any} */ f) => f.affects === "links" && !run.recording.faults[f.index - 1].links.length;
    const scene = {
      servers: [...servers.keys()].map((m) => play.serverAt(run, m, event, time, faults)), clients: clients.length > 1 ? "clients" : clients.length ? `client ${clients[0]}` : "",
      messages: messagesAt(run, event, time), cut: setOf(run.conditionAt(time).cut), slow, unreliable: slow.size > 0 || faults.some(actsAnywhere),
      hasLogs: Boolean(part?.hasLogs) && play.shows("logs"), hasTimers: Boolean(part?.hasTimers) && play.shows("timers"),
      types: typesAt(run, event, time), words: play.wordsOf(legend), recording: run.recording,
    };
    recent = [{ key, scene }, ...recent.slice(0, 3)];
    return scene;
  };

  /**
   * Returns the servers that believe that they lead, the one of the newest term first.
   * @type {(scene: Scene) => number[]}
   */
  play.leaders = ({ servers }) => [...servers.keys()].filter((m) => servers[m].up && servers[m].kind === play.role.leader)
    .sort((a, b) => servers[b].term.localeCompare(servers[a].term, "en", { numeric: true }));
})();
