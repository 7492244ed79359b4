"use strict";
// Plain sentences: what the situation of a scene is, and what one step has changed. The words for messages,
// roles and entries come from the protocol.

/**
 * The cause of a step has at most one of these properties.
 * @typedef {object} Cause
 * @property {string} [predicate] what the step's machine does, such as "starts"
 * @property {string} [sentence] a sentence with its own subject, without the full stop
 */
(() => {
  const lists = new Intl.ListFormat("en-GB");
  /** @type {(items: string[]) => string} */
  const and = (items) => lists.format(items);
  /** @type {(scene: Scene, servers: number[]) => string} */
  play.names = (scene, servers) => and(servers.map((m) => scene.servers[m].name));

  /** @type {(scene: Scene) => string} */
  play.describeWall = (scene) => {
    const sides = play.sides(scene.servers.length, scene.cut);
    return sides.length === 2 ? `A network partition separates ${play.names(scene, sides[1])} from ${play.names(scene, sides[0])}.` : sides.length > 2 ? `A network partition splits the servers into ${sides.length} groups.` : "";
  };

  /** @type {(sentences: string[]) => string} */
  const join = (sentences) => sentences.filter(Boolean).join(" ");
  /** @type {(servers: SceneServer[]) => string} */
  const namesOf = (servers) => and(servers.map((s) => s.name));
  /** @type {(s: SceneServer) => boolean} */
  const isRunning = (s) => s.up && !s.paused;

  /** @type {(servers: SceneServer[]) => string} */
  const describePaused = (servers) => (servers.length ? `${namesOf(servers)} ${servers.length > 1 ? "are" : "is"} paused.` : "");
  /** @type {(servers: SceneServer[]) => string} */
  const describeResumed = (servers) => (servers.length ? `${namesOf(servers)} ${servers.length > 1 ? "resume" : "resumes"}.` : "");
  /** @type {(servers: SceneServer[]) => string} */
  function describeWiped(servers) {
    if (servers.length > 1) return `The disks of ${namesOf(servers)} are wiped.`;
    return servers.length ? `${servers[0].name}'s disk is wiped.` : "";
  }

  /**
   * Describes the pauses and wipes that distinguish a scene from the preceding runrecord.Condition.
   * @type {(scene: Scene, before: {paused: number[], wiped: number[]}) => string}
   */
  play.describeInterruptions = ({ servers }, before) => join([
    describePaused(servers.filter((s, m) => s.paused && !before.paused.includes(m))),
    describeResumed(servers.filter((s, m) => isRunning(s) && before.paused.includes(m))),
    describeWiped(servers.filter((s, m) => s.wiped && !before.wiped.includes(m))),
  ]);

  /**
   * Lists the other running servers to which a server can send, and those of them that can respond.
   * @type {(scene: Scene, s: SceneServer) => {receivers: SceneServer[], responders: SceneServer[]}}
   */
  function peersOf({ servers, cut }, s) {
    const from = servers.indexOf(s);
    const receivers = servers.filter((peer, to) => peer !== s && isRunning(peer) && !cut.has(`${from} ${to}`));
    return { receivers, responders: receivers.filter((peer) => !cut.has(`${servers.indexOf(peer)} ${from}`)) };
  }

  /** @type {(scene: Scene, leader: SceneServer, timersRun: boolean) => string} */
  function describeLeader(scene, leader, timersRun) {
    const { servers, words } = scene, { receivers, responders } = peersOf(scene, leader);
    const leads = `${leader.name} is the leader${leader.term && ` in ${leader.term}`}`;
    if (leader.paused) return `${leads}, but it is paused.`;
    const reachable = responders.length + 1;
    if (leader.followers.length && reachable * 2 <= servers.length) {
      if (responders.length) return `${leads}, but only ${reachable} of the ${servers.length} servers, including itself, are reachable.`;
      return `${leads}, but it cannot ${receivers.length ? "hear from" : "reach"} any other server.`;
    }
    if (leader.followers.length && leader.last > leader.committed) return `${leads}. It is replicating ${words.entry} ${leader.last} and waiting for acknowledgements.`;
    const followers = servers.filter((s) => s.up && s !== leader);
    const isCalm = !scene.unreliable && servers.every((s) => !s.trouble);
    const allFollow = followers.length > 0 && followers.every((s) => receivers.includes(s) && s.kind === play.role.follower && s.term === leader.term);
    return timersRun && scene.hasTimers && isCalm && allFollow ? `${leads}. Its heartbeats reset the followers' ${words.timer}s.` : `${leads}.`;
  }

  /** @type {(scene: Scene, timersRun: boolean) => string} */
  function describeRoles(scene, timersRun) {
    const { servers, words } = scene, running = servers.filter(isRunning);
    /** @type {SceneServer[]} */
    const leaders = play.leaders(scene).map((/** @type {number} */ m) => servers[m]);
    const [leader] = leaders;
    if (!servers.some((s) => s.up)) return servers.some((s) => s.term) ? "All servers are down." : "";
    if (leaders.length > 1) return `${and(leaders.map((s) => s.name + (s.term && ` (${s.term})`)))} ${leaders.length > 2 ? "all" : "both"} believe that they are the leader.`;
    const reach = (/** @type {SceneServer} */ s) => (s.paused ? -1 : peersOf(scene, s).responders.length);
    const candidates = running.filter((s) => s.needed || s.votes.length), candidate = candidates.find((s) => !leader || reach(s) > reach(leader));
    if (candidate && candidates.length > 1 && !leader) {
      const vote = candidates.every((s) => s.vote === candidate.vote) && candidate.vote;
      return `${namesOf(candidates)} are competing for ${vote || words.vote}s.`;
    }
    if (candidate) return `${candidate.name} is requesting ${candidate.vote || words.vote}s. It has ${candidate.votes.length}${candidate.needed ? ` and needs ${candidate.needed}` : ""}.`;
    if (leader) return describeLeader(scene, leader, timersRun);
    if (!running.some((s) => s.kind && s.timer)) return "";
    if (!timersRun || !running.every((s) => s.timer)) return "There is no leader.";
    return `There is no leader. Each ${running.length < servers.length ? "running " : ""}server is waiting for its ${words.timer} to expire.`;
  }

  /**
   * Describes the servers' roles, and any pauses and wiped disks. It returns "" if there is nothing to
   * report, as in a protocol without leaders. Timers are omitted unless they run by themselves.
   * @type {(scene: Scene, timersRun?: boolean) => string}
   */
  play.describeSituation = (scene, timersRun = true) => {
    const { servers } = scene, [first] = servers;
    const isAlone = !play.shows("roles") && servers.length === 1;
    const alone = first?.paused ? "" : `${first?.name} ${first?.up ? "is waiting for requests" : "is down"}.`;
    const roles = isAlone ? alone : describeRoles(scene, timersRun);
    const mentioned = roles.endsWith("it is paused.") ? servers[play.leaders(scene)[0]] : undefined;
    return join([roles, describePaused(servers.filter((s) => s.paused && s !== mentioned)), describeWiped(servers.filter((s) => s.wiped))]);
  };

  /**
   * Names ascending log indexes, as in "entry 2", "entries 2 to 4" or "slots 2 and 5".
   * @type {(indexes: number[], words: Words) => string}
   */
  function positions(indexes, words) {
    const first = indexes[0], last = indexes[indexes.length - 1], plural = `${words.entry.replace(/y$/, "ie")}s`;
    if (indexes.length === 1) return `${words.entry} ${first}`;
    if (indexes.length > 2 && last - first === indexes.length - 1) return `${plural} ${first} to ${last}`;
    return `${plural} ${and(indexes.map(String))}`;
  }

  /** The page loads only this many of a log's older entries; see shownEntries in package play. */
  const loadedEntries = 48;

  /**
   * Classifies the log indexes whose existing contents a step has changed. The term is part of a Raft
   * entry's identity (Raft paper, §5.3), so one no-op can overwrite another. In contrast, Paxos keeps a
   * value by proposing it again with a new ballot.
   * @type {(before: SceneServer, after: SceneServer, words: Words) => Record<"overwritten" | "deleted" | "kept" | "filled", number[]>}
   */
  function compareLogs(before, after, words) {
    /** @type {ReturnType<typeof compareLogs>} */
    const changes = { overwritten: [], deleted: [], kept: [], filled: [] };
    const termOf = (/** @type {LogEntry | null} */ entry) => entry?.hiddenTerm ?? entry?.term ?? "";
    const from = Math.max(before.first, after.first, 1, Math.min(before.committed + 1, before.last - loadedEntries));
    for (let i = from; i <= before.last; i++) {
      const old = before.entry(i), now = i <= after.last ? after.entry(i) : null;
      if (!old?.text && !termOf(old)) {
        const isHole = i > before.committed && i > before.last - loadedEntries;
        if (isHole && (now?.text || termOf(now))) changes.filled.push(i);
      } else if (i > after.last) changes.deleted.push(i);
      else if (!now || (old?.text === now.text && termOf(old) === termOf(now))) continue;
      else if (old?.text === now.text && words.entry === "slot") changes.kept.push(i);
      else changes.overwritten.push(i);
    }
    return changes;
  }

  /**
   * Lists the main changes that a step has made to a server's log, as predicates of a sentence.
   * @type {(before: SceneServer, after: SceneServer, words: Words) => string[]}
   */
  function describeLogChanges(before, after, words) {
    const { overwritten, deleted, kept, filled } = compareLogs(before, after, words);
    const removals = [
      ...(overwritten.length ? [`overwrites ${positions(overwritten, words)}`] : []),
      ...(deleted.length ? [`deletes ${positions(deleted, words)}`] : []),
    ];
    if (removals.length) return removals;
    const isWhole = after.last - after.first < loadedEntries; // step mode omits the start of a long log
    if (isWhole && after.first - 1 > before.last) return [`stores a snapshot up to ${words.entry} ${after.first - 1}`];
    const accepted = kept.filter((i) => after.entry(i)?.hiddenTerm ?? after.entry(i)?.term); // a learned value has no ballot
    if (accepted.length) {
      const verb = after.kind === play.role.leader ? "proposes" : "accepts";
      const values = accepted.length > 1 ? `the values of ${accepted.length} slots` : `${after.entry(accepted[0])?.text} for slot ${accepted[0]}`;
      return [`${verb} ${values} again`];
    }
    if (after.last > before.last + 1) return [`extends its log to ${words.entry} ${after.last}`];
    if (after.last > before.last) return [`appends ${words.entry} ${after.last} to its log`];
    return filled.length ? [`fills the ${filled.length > 1 ? "holes" : "hole"} at ${positions(filled, words)}`] : [];
  }

  /**
   * Describes the first change in a leader's record of its followers' logs.
   * @type {(before: SceneServer, after: SceneServer, words: Words) => string[]}
   */
  function describeProgress(before, after, words) {
    for (const { server, match, next } of after.followers) {
      const old = before.followers.find((f) => f.server === server);
      if (!old) continue;
      if (match !== old.match) return [`${match > old.match ? "advances" : "lowers"} S${server + 1}'s ${words.match} to ${match}`];
      if (Number(next) < Number(old.next)) return [`decreases S${server + 1}'s ${words.next}`];
    }
    return [];
  }

  /**
   * Lists what a step has changed on a server, as predicates of a sentence.
   * @type {(before: SceneServer, after: SceneServer, words: Words) => string[]}
   */
  play.describeChanges = (before, after, words) => {
    if (!before.up || !after.up) return [];
    const all = [], place = (/** @type {number} */ i) => `${words.entry} ${i}`;
    if (after.role !== before.role) all.push(/ing\b/.test(after.role) ? `starts ${after.role}` : `becomes ${after.role}${after.term && ` in ${after.term}`}`);
    else if (after.votes.length > before.votes.length) all.push(after.votes.length <= after.needed ? `has ${after.votes.length} of the ${after.needed} ${after.vote || words.vote}s that it needs` : `has ${after.votes.length} ${after.vote || words.vote}s`);
    else if (after.term !== before.term) all.push(`moves to ${after.term}`);
    else if (!after.term && after.summary !== before.summary) all.push(`updates its state to "${after.summary.split(", ").find((fact) => !before.summary.includes(fact)) || after.summary}"`);
    all.push(...describeLogChanges(before, after, words));
    if (after.committed > before.committed) all.push(`marks ${place(after.committed)} as ${words.committed}`);
    if (!all.length && play.shows("progress") && words.next) return describeProgress(before, after, words);
    return all;
  };

  /**
   * Lists messages as predicates, those with the same content together.
   * @type {(sent: {what: string, to: string}[], others: number) => string[]}
   */
  play.describeSends = (sent, others) => {
    const contents = [...new Set(sent.map((m) => m.what))];
    if (contents.length > 2) return [`sends ${sent.length} messages`];
    return contents.map((what) => {
      const to = [...new Set(sent.filter((m) => m.what === what).map((m) => m.to))];
      return to.length === 1 ? `sends ${to[0]} ${what}` : `sends ${what} to ${to.length === others && others > 2 && to.every((name) => name[0] === "S") ? "all other servers" : and(to)}`;
    });
  };

  /**
   * Joins a cause and its effects.
   * @type {(cause: Cause, name: string, effects: string[]) => string}
   */
  play.describeStep = ({ predicate, sentence = "" }, name, effects) => {
    const cause = predicate ? `${name} ${predicate}` : sentence;
    if (!effects.length) return cause && `${cause}.`;
    if (!cause) return `${name} ${and(effects)}.`;
    if (!predicate) return `${cause}. ${name} ${and(effects)}.`;
    return effects.length === 1 ? `${cause}, and ${effects[0]}.` : `${cause}. It ${and(effects)}.`;
  };
})();
