"use strict";
// The cluster: servers in a ring and the messages in flight. Each server has a button on the
// picture, for fingers, keyboards and screen readers.
(() => {
  // layout returns the places of the servers and of the clients. In a flat picture the ring is wider.
  function layout(run, width, height) {
    const count = run.recording.servers.length, radius = Math.min(Math.max(Math.min(width, height) * 0.11, 21), 80) * (count > 5 ? 0.85 : 1);
    const clients = run.recording.clients.length > 0 && width > radius * 8;
    const x = width / 2 + (clients ? radius * 0.9 : 0), y = (height - radius * 0.62) / 2 + 3;
    const room = width / 2 - radius * (clients ? 1.9 : 1.1), high = Math.min(y - radius - 9, room * 1.2), wide = high < radius * 2.6 ? room : Math.min(high * 1.12, room);
    const servers = run.recording.servers.map((_, i) => {
      const angle = (2 * Math.PI * i) / count - Math.PI / 2;
      return [x + wide * Math.cos(angle), y + high * Math.sin(angle)];
    });
    return { radius, servers, clients: clients && [radius * 1.05, Math.min(height - radius * 1.1, y + high + radius)] };
  }

  // between returns a point on the way from one place to another, between their edges.
  function between(a, b, part, radius) {
    const length = Math.hypot(b[0] - a[0], b[1] - a[1]) || 1, from = radius / length, to = 1 - radius / length;
    const at = from + (to - from) * part;
    return [a[0] + (b[0] - a[0]) * at, a[1] + (b[1] - a[1]) * at];
  }

  play.drawCluster = (pen, width, height, run, event, time, selected) => {
    const { radius, servers, clients } = layout(run, width, height), size = Math.max(radius * 0.36, 10.5) * Math.min(play.type, 1.2);
    const place = (m) => (m < servers.length ? servers[m] : clients);
    const ink = play.colour("ink"), muted = play.colour("muted");

    // Links, with those that a fault affects.
    const faults = run.faultsAt(time);
    const linksOf = (some) => new Set(some.flatMap((f) => f.links.map(([a, b]) => `${a} ${b}`)));
    const affected = linksOf(faults), cut = linksOf(faults.filter((f) => !f.byType));
    for (let a = 0; a < servers.length; a++) {
      for (let b = a + 1; b < servers.length; b++) {
        const there = affected.has(`${a} ${b}`), back = affected.has(`${b} ${a}`);
        const chosen = selected && selected.kind === "link" && [selected.server, selected.peer].sort().join() === [a, b].join();
        if (chosen) pen.line([servers[a], servers[b]], { stroke: play.colour("accent"), width: 7, alpha: 0.3 });
        pen.line([servers[a], servers[b]], { stroke: there || back ? play.colour("bad") : play.colour("line"), width: there || back ? 2 : 1, dash: there || back ? [5, 5] : [] });
        if (cut.has(`${a} ${b}`) || cut.has(`${b} ${a}`)) {
          const [x, y] = between(servers[a], servers[b], there && back ? 0.5 : there ? 0.7 : 0.3, radius);
          play.cross(pen, x, y, size * 0.45, { stroke: play.colour("bad"), width: 3 });
        }
      }
    }

    if (clients) {
      const chosen = selected && selected.kind === "client";
      pen.box(clients[0] - radius * 0.95, clients[1] - radius * 0.5, radius * 1.9, radius, { fill: play.colour("paper"), stroke: chosen ? play.colour("accent") : muted, width: chosen ? 3 : 1, round: 6 });
      pen.text(clients[0], clients[1] + size * 0.35, "clients", { fill: ink, size, align: "middle" });
    }

    servers.forEach(([x, y], m) => {
      const s = run.state(m, event);
      if (!s) return;
      const v = s.v, leads = v.kind === play.role.leader, runs = v.kind === play.role.candidate;
      if (selected && selected.kind === "server" && selected.server === m) pen.circle(x, y, radius + 6, { stroke: play.colour("accent"), width: 3 });
      pen.circle(x, y, radius, {
        fill: v.up ? play.termColour(v.term) : play.colour("ground"), stroke: v.up ? ink : muted,
        width: leads ? 4 : 1.5, dash: v.up && !runs ? [] : [5, 4],
      });
      if (leads) pen.circle(x, y, radius - 5, { stroke: ink, width: 1 });
      if (!v.up) play.cross(pen, x, y, radius * 0.62, { stroke: muted, width: 2, alpha: 0.5 });
      pen.text(x, y + (v.up && v.term ? -size * 0.05 : size * 0.45), run.recording.servers[m], { fill: v.up ? ink : muted, size: size * 1.45, bold: true, align: "middle" });
      if (v.up && v.term) pen.text(x, y + size * 1.1, v.term.length > 8 ? v.term.replace(/^([a-z])[a-z]* /i, "$1. ") : v.term, { fill: ink, size: size * 0.95, align: "middle" });
      const troubles = faults.filter((f) => v.up && f.end > f.start && f.servers.includes(m) && !f.links.length).map((f) => f.kind);
      const role = troubles.length ? `${v.role}, ${troubles[0]}` : v.role, half = role.length * size * 0.27;
      pen.text(Math.max(Math.min(x, width - half), half), y + radius + size * 1.15 + 6, role,
        { fill: troubles.length || !v.up ? play.colour("bad") : ink, size, bold: leads, align: "middle", halo: play.colour("paper") });
    });

    // Messages. One of each type is named, where there is room.
    const named = new Set(), taken = [...servers, ...(clients ? [clients] : [])].map(([x, y]) => [x - radius, y - radius, x + radius, y + radius + size * 1.3]);
    for (const f of run.inFlight(event)) {
      const from = place(f.from), to = place(f.to);
      if (!from || !to || from === to) continue;
      const end = f.end === undefined ? f.sent + play.usualDelay : f.end, part = Math.min(Math.max((time - f.sent) / Math.max(end - f.sent, 1), 0), 1);
      const start = between(from, to, 0, radius), at = between(from, to, 0.06 + 0.88 * part, radius), m = play.message(run, f.name);
      pen.line([start, at], { stroke: m.colour, width: 1.5, alpha: 0.6 });
      play.drawMessage(pen, run, f.name, at[0], at[1], Math.max(radius * 0.19, 5.5));
      if (named.has(f.name)) continue;
      const long = f.name.length * size * 0.54, gap = radius * 0.3;
      for (const x of [at[0] + gap, at[0] - gap - long]) {
        const box = [x, at[1] - size, x + long, at[1] + size * 0.3];
        if (x < 0 || box[2] > width || taken.some((t) => t[0] < box[2] && box[0] < t[2] && t[1] < box[3] && box[1] < t[3])) continue;
        named.add(f.name);
        taken.push(box);
        pen.text(x, at[1] - size * 0.1, f.name, { fill: ink, size: size * 0.95, halo: play.colour("paper") });
        break;
      }
    }
  };

  // distance returns how far a point is from a line between two places.
  function distance([x, y], [ax, ay], [bx, by]) {
    const dx = bx - ax, dy = by - ay, part = Math.min(Math.max(((x - ax) * dx + (y - ay) * dy) / (dx * dx + dy * dy || 1), 0), 1);
    return Math.hypot(x - ax - part * dx, y - ay - part * dy);
  }

  // Cluster is the picture of a run on the page.
  play.Cluster = class {
    constructor(index) {
      this.index = index;
      this.canvas = play.make("canvas", { "aria-hidden": "true", click: (e) => this.pick(e) });
      this.buttons = [];
      this.root = play.make("div", { class: "cluster picture", role: "group", "aria-label": "Cluster" }, this.canvas);
    }

    fit(run, width, height) {
      const key = `${width} ${height} ${run.machines.length}`;
      if (this.key === key) return;
      this.key = key;
      this.places = layout(run, width, height);
      const { radius, servers, clients } = this.places, side = Math.max(2 * radius, 44);
      for (const b of this.buttons) b.remove();
      const add = ([x, y], what, width = side, height = side) => {
        const b = play.make("button", { type: "button", class: `spot ${what.kind}`, click: () => play.select(what) });
        Object.assign(b.style, { left: `${x - width / 2}px`, top: `${y - height / 2}px`, width: `${width}px`, height: `${height}px` });
        this.buttons.push(b);
        this.root.append(b);
      };
      servers.forEach((at, server) => add(at, { kind: "server", server }));
      if (clients) add(clients, { kind: "client" }, Math.max(radius * 1.9, 44), Math.max(radius, 44));
    }

    draw(state) {
      const run = state.runs[this.index], event = state.events[this.index], { clientWidth: width, clientHeight: height } = this.root;
      if (!width || !height) return;
      this.fit(run, width, height);
      play.drawCluster(new play.CanvasPen(this.canvas, width, height), width, height, run, event, state.time, state.selected);
      this.buttons.forEach((b, i) => {
        const s = i < this.places.servers.length && run.state(i, event), chosen = state.selected;
        const label = s ? `${run.recording.servers[i]}: ${[s.v.role, s.v.term].filter(Boolean).join(", ")}` : "Clients";
        if (b.ariaLabel !== label) b.ariaLabel = label;
        const pressed = String(s ? chosen.kind === "server" && chosen.server === i : chosen.kind === "client");
        if (b.ariaPressed !== pressed) b.ariaPressed = pressed;
      });
    }

    // pick selects the link that is nearest to a click.
    pick(e) {
      const at = [e.offsetX, e.offsetY], { servers } = this.places;
      let best = { far: 30 };
      for (let server = 0; server < servers.length; server++) {
        for (let peer = server + 1; peer < servers.length; peer++) {
          const far = distance(at, servers[server], servers[peer]);
          if (far < best.far) best = { far, server, peer };
        }
      }
      if (best.peer) play.select({ kind: "link", server: best.server, peer: best.peer });
    }
  };
})();
