"use strict";
// A Run answers questions about a run at any event: states, logs, messages in flight. The recording
// describes the whole run. Details of its events come in parts, when they are needed.
(() => {
  // A Part has the details of some consecutive events.
  class Part {
    constructor(run, detail) {
      this.first = detail.first;
      this.last = detail.last;
      this.events = detail.events;
      this.operations = detail.operations;
      this.early = Boolean(run.rest) && !detail.operations.length; // a service's operations are known at the end of its run
      this.picture = detail.picture; // of a service
      this.start = this.events.length ? this.events[0].t : 0;
      this.end = this.events.length ? this.events[this.events.length - 1].t : 0;
      const servers = run.recording.servers.length;
      this.states = Array.from({ length: servers }, (_, m) => [{ ...detail.base.find((s) => s.m === m), e: -1 }]);
      for (const s of detail.states || []) this.states[s.m].push(s);
      this.logs = Array.from({ length: servers }, () => new Map());
      for (const c of detail.entries || []) {
        const log = this.logs[c.m];
        if (!log.has(c.i)) log.set(c.i, []);
        log.get(c.i).push(c);
      }
      this.insights = Array.from({ length: servers }, () => []);
      for (const s of detail.insights || []) this.insights[s.m].push(s);
      this.hasLogs = this.states.some((all) => all.some((s) => s.v.first));
      this.hasTimers = this.insights.some((all) => all.some((s) => s.deadline));
      this.flights = new Set();
      this.events.forEach((e, i) => this.follow(run, e, this.first + i, detail.sentAt || {}));
    }

    // follow keeps when a message leaves and when it arrives. These events may be in different parts,
    // and a message may arrive twice.
    follow(run, e, number, sentAt) {
      if (e.k !== "sent" && e.k !== "delivered" && e.k !== "dropped") return;
      if (!run.flights.has(e.id)) run.flights.set(e.id, []);
      const same = run.flights.get(e.id);
      if (e.k === "sent") {
        if (!same.length) same.push({});
        for (const f of same) {
          Object.assign(f, { from: e.m, to: e.p, name: e.n, refusal: e.no, sent: e.t, left: number, event: e });
          this.flights.add(f);
        }
        return;
      }
      let flight = same.find((f) => f.arrived === undefined || f.arrived === number);
      if (!flight) {
        flight = { ...same[0], copy: true };
        same.push(flight);
      }
      // A dropped message is an event of its sender, a delivered one of its receiver.
      const [from, to] = e.k === "dropped" ? [e.m, e.p] : [e.p, e.m];
      if (flight.left === undefined) Object.assign(flight, { from, to, name: e.n, refusal: e.no, sent: sentAt[e.id] === undefined ? e.t : sentAt[e.id], left: this.first - 1, event: e });
      e.h = flight.event.h;
      flight.end = e.t;
      flight.arrived = number;
      flight.lost = e.k === "dropped";
      this.flights.add(flight);
    }
  }

  const verbs = {
    sent: (e, name) => `${name(e.m)} sends to ${name(e.p)}: ${e.x}`,
    delivered: (e, name) => `${name(e.m)} receives from ${name(e.p)}: ${e.x}`,
    dropped: (e, name) => `A message from ${name(e.m)} to ${name(e.p)} is lost: ${e.x}`,
    expired: (e, name) => `${name(e.m)}: ${e.n || "a timer"} expires`,
    synced: (e, name) => (e.x ? `${name(e.m)}: disk sync fails: ${e.x}` : `${name(e.m)}: disk sync completes`),
    started: (e, name) => `${name(e.m)} starts`,
    crashed: (e, name) => `${name(e.m)} crashes`,
    exited: (e, name) => `${name(e.m)} exits: ${e.x}`,
    noted: (e, name) => `${name(e.m)}: ${e.x}`,
    fault: (e) => `Fault ${e.x}`,
  };

  class Run {
    // A recorded run has the details of some or all of its parts, without a gap. Otherwise the engine
    // has them.
    constructor(recording, details) {
      this.flights = new Map(); // by ID of the message
      this.parts = [];
      this.loading = new Map();
      this.details = details;
      this.describeBy(recording);
      if (recording.recorded) this.rest = play.grow(this);
    }

    // describeBy takes the description of the run. A run that the engine is still recording gets
    // another one at the end. Its rest is a promise until then.
    describeBy(recording) {
      const { details } = this;
      this.recording = recording;
      this.marks = new Map(); // by kind, see play.marks
      this.addCommits(recording, !details || details[0].first === 1);
      this.chunk = recording.chunk;
      this.first = details ? details[0].first - 1 : 0;
      this.last = details ? details[details.length - 1].last : recording.events;
      this.start = this.first ? details[0].events[0].t : 0;
      this.end = this.last < recording.events ? details[details.length - 1].events.at(-1).t : recording.length;
      this.machines = [...recording.servers, ...recording.clients];
      this.name = (m) => this.machines[m] || "the network";
    }

    // addCommits puts the commits among the marks. Only a whole run knows their numbers.
    addCommits(recording, whole) {
      const commits = recording.commits.map(([at, event, server, entry], i) =>
        ({ at, event, kind: "commit", server, text: `${recording.servers[server]} commits entry ${entry}`, name: whole ? (i ? `commit:${i + 1}` : "commit") : "" }));
      recording.marks = [...recording.marks, ...commits].sort((a, b) => a.event - b.event);
      recording.commits = [];
    }

    // index returns the number of the part with an event.
    index(event) { return Math.floor((Math.min(Math.max(event, this.first + 1), this.last) - 1) / this.chunk); }
    part(event) { return this.parts[this.index(event)]; }

    // has reports whether the details of an event are there. The last part of a run grows with it.
    has(event) {
      const part = this.part(event);
      return part !== undefined && part.last >= event && !(part.early && !this.rest);
    }

    // load gets the details around an event.
    load(event) {
      const i = this.index(event), last = Math.min((i + 1) * this.chunk, this.last);
      if (!this.parts[i] && this.details) this.parts[i] = new Part(this, this.details[i - this.index(this.first + 1)]);
      if (this.last === 0 || this.has(last)) return Promise.resolve(this.parts[i]);
      if (!this.loading.has(last)) {
        this.loading.set(last, play.call("detail", { link: this.recording.link, first: i * this.chunk + 1, last, soon: Boolean(this.rest) })
          .then((detail) => (this.has(last) ? this.parts[i] : (this.parts[i] = new Part(this, detail)))).finally(() => this.loading.delete(last)));
      }
      return this.loading.get(last);
    }

    event(number) {
      const part = this.part(number);
      return number > 0 && part && part.events[number - part.first];
    }
    time(number) {
      const e = this.event(number);
      return e ? e.t : this.start;
    }

    // partAt returns the number of the part at a time.
    partAt(t) {
      const i = play.countUntil(this.recording.times, t, (at) => at) - 1;
      return Math.min(Math.max(i, this.index(this.first + 1)), this.index(this.last));
    }

    // find returns the last event up to a time.
    async find(t) {
      if (this.rest && t >= this.recording.recorded) await this.rest;
      if (this.last === 0) return 0;
      const part = await this.load(this.partAt(t) * this.chunk + 1);
      return part.first - 1 + play.countUntil(part.events, t, (e) => e.t);
    }

    // state returns the state of a server after an event.
    state(server, event) {
      const part = this.part(event);
      if (!part) return null;
      const all = part.states[server];
      return all[play.countUntil(all, event - part.first, (s) => s.e) - 1] || all[0];
    }
    // insight returns what a server waits for and counts after an event: runrecord.InsightChange.
    insight(server, event) {
      const part = this.part(event), all = part ? part.insights[server] : [];
      return all[play.countUntil(all, part ? event - part.first : 0, (s) => s.e) - 1] || {};
    }
    // latency returns how long a message usually takes near an event.
    latency(event) {
      const part = this.part(event);
      if (part && !part.latency) {
        const all = [...part.flights].filter((f) => f.end > f.sent && !f.lost).map((f) => f.end - f.sent).sort((a, b) => a - b);
        part.latency = all[all.length >> 1];
      }
      return (part && part.latency) || play.usualDelay;
    }
    entry(server, index, event) {
      const part = this.part(event), changes = part && part.logs[server].get(index);
      const count = changes ? play.countUntil(changes, event - part.first, (c) => c.e) : 0;
      return count ? changes[count - 1].x : null;
    }

    // conditionAt returns the paused servers, the wiped disks and the cut links at a time: runrecord.Condition.
    conditionAt(t) {
      const { conditions } = this.recording;
      if (!conditions) return { paused: [], wiped: [], cut: this.faultsAt(t).flatMap((f) => f.links) };
      return { paused: [], wiped: [], cut: [], ...conditions[play.countUntil(conditions, t, (c) => c.at) - 1] };
    }

    // faultsAt lists the faults at a time, without the servers and links that have recovered.
    faultsAt(t) {
      let active = [];
      for (const f of this.recording.faults) {
        if (f.start > t) break;
        const same = ([a, b]) => f.links.some(([c, d]) => a === c && b === d);
        if (f.repairs === "links") active = active.map((a) => ({ ...a, links: a.links.filter((link) => !same(link)) }));
        else if (f.repairs) active = active.map((a) => (a.affects === f.repairs ? { ...a, servers: a.servers.filter((m) => !f.servers.includes(m)) } : a));
        else if (t < Math.max(this.endOf(f), f.start + 1)) active.push(f);
      }
      return active;
    }

    // endOf returns when a fault ends, which is earlier than planned if recoveries repair all that it affects.
    endOf(fault) {
      const count = this.recording.servers.length;
      let { servers, links } = fault;
      for (const f of this.recording.faults) {
        if (!f.repairs || f.repairs !== fault.affects || f.start < fault.start || f.start >= fault.end) continue;
        servers = servers.filter((m) => !f.servers.includes(m));
        links = links.filter(([a, b]) => !f.links.some(([c, d]) => a === c && b === d));
        const repairsAllLinks = f.links.length === count * (count - 1) || (fault.links.length > 0 && !links.length);
        const repairsAllServers = fault.servers.length > 0 && !servers.length;
        if (f.repairs === "links" ? repairsAllLinks : repairsAllServers) return f.start;
      }
      return fault.end;
    }

    // operations lists the operations of the clients that were called before a time near an event: all that
    // are pending, and the last ones.
    operations(event, time) {
      const part = this.part(event);
      return part ? part.operations.slice(0, play.countUntil(part.operations, time, (o) => o.call)) : [];
    }

    describe(number) {
      const e = this.event(number);
      if (!e) return "Start of the run";
      return (verbs[e.k] || (() => `${this.name(e.m)}: ${e.k} ${e.x || ""}`))(e, this.name);
    }

    // violationsAt lists the violations up to an event and a time, in chronological order. Both are needed, because
    // multiple events can have the same time, and a deadline can pass between two events.
    violationsAt(event, time) { return this.recording.violations.filter((v) => v.event <= event && v.at <= time); }
  }

  play.Run = Run;
  play.usualDelay = 5e6; // of a message whose arrival isn't loaded
})();
