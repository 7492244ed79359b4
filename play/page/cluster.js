"use strict";
// Draws the cluster of a scene: servers in a ring with their timers and votes, walls, and messages.

/** @typedef {{kind: string, run?: number, server?: number, peer?: number, id?: number, fields?: string}} Selected */
/** @typedef {{message: SceneMessage, at: Point}} PlacedMessage */
(() => {
  const { along, distance, clamp, lineHeight } = play.geometry;

  /** @type {(pen: any, at: Point, radius: number, part: number, style: object) => void} */
  function drawTimer(pen, [x, y], radius, part, style) {
    const steps = Math.ceil(part * 48), angle = (/** @type {number} */ i) => 2 * Math.PI * part * i / steps;
    pen.line(Array.from({ length: steps + 1 }, (_, i) => [x + radius * Math.sin(angle(i)), y - radius * Math.cos(angle(i))]), style);
  }

  /** A server has the colour of its term, and an acceptor that of its value: A looks like term 1. @param {SceneServer} s */
  const colourOf = (s) => play.termColour(s.accepted ? String(s.accepted.charCodeAt(0) % 32) : s.term);

  /** @type {(pen: any, s: SceneServer, at: Point, ring: Ring, selected: boolean) => void} */
  function drawServer(pen, s, [x, y], { radius, size, servers }, selected) {
    const ink = play.colour(s.up ? "ink" : "muted"), leads = s.kind === play.role.leader, counts = s.needed > 0 || s.votes.length > 0;
    pen.circle(x, y, radius + 8, { fill: play.colour("paper"), stroke: selected && play.colour("accent"), width: 2 });
    pen.circle(x, y, radius, {
      fill: s.up ? colourOf(s) : play.colour("ground"), stroke: leads || counts ? ink : play.colour("muted"),
      width: leads ? radius * 0.13 : counts ? 2 : 1, dash: s.up && !counts ? [] : [5, 4],
    });
    if (s.timer) drawTimer(pen, [x, y], radius + 4.5, s.timer, { stroke: play.colour(s.timer < 0.15 ? "bad" : "timer"), width: clamp(radius * 0.11, 3, 4.5) });
    // A small circle has room for the term or for the votes.
    const small = Math.max(size * 0.85, 10), term = radius < (counts ? 30 : 18) ? "" : play.textWidth(s.term, small) < radius * 1.65 ? s.term : play.termNumber(s.term);
    const name = Math.max(radius * 0.56, 11), base = term || counts || s.accepted ? y - radius * (term && counts ? 0.16 : 0.04) : y + name * 0.36;
    pen.text(x, base, s.name, { fill: ink, size: name, bold: true, align: "middle" });
    if (term) pen.text(x, base + small * 1.2, term, { fill: ink, size: small, align: "middle", max: radius * 1.65 });
    if (s.accepted) pen.text(x, base + Math.max(radius * 0.52, size * 0.95), s.accepted, { fill: ink, size: size * 1.1, align: "middle", max: radius });
    if (!counts) return;
    const step = Math.min(radius * 0.26, radius * 1.2 / servers.length), dots = Math.max(s.needed, s.votes.length);
    for (let i = 0; i < dots; i++) {
      pen.circle(x + (i - (dots - 1) / 2) * step * 1.25, y + radius * (term ? 0.58 : 0.42), step * 0.42, { fill: i < s.votes.length ? ink : play.colour("paper"), stroke: ink });
    }
  }

  /** @type {(pen: any, s: SceneServer, box: LabelBox, ring: Ring, words: Words) => void} */
  function drawLabel(pen, s, box, { size, lines }, words) {
    const votes = s.votes.length, long = `${votes} ${s.vote || words.vote}${votes === 1 ? "" : "s"}${s.needed ? `, needs ${s.needed}` : ""}`;
    const tally = play.textWidth(long, size * 0.85) > box.width ? `has ${votes}, needs ${s.needed}` : long;
    const facts = (s.up ? s.summary : s.summary && `disk: ${s.summary}`).split(", ").filter(Boolean);
    const all = [[s.role, s.trouble].filter(Boolean).join(", "), ...(s.needed || votes ? [tally] : []), ...facts].filter(Boolean).slice(0, lines);
    const x = box.x + { start: 0, middle: box.width / 2, end: box.width }[/** @type {"start"} */ (box.align)], top = box.y + (box.rises ? lines - all.length : 0) * size * lineHeight;
    all.forEach((text, i) => pen.text(x, top + (i * lineHeight + 0.95) * size, text, {
      fill: play.colour(i ? (text === tally ? "ink" : "muted") : s.trouble || !s.up ? "bad" : "ink"), size: i ? size * 0.92 : size,
      bold: !i && s.kind >= play.role.candidate, align: box.align, max: box.width,
    }));
  }

  /** @type {(pen: any, scene: Scene, ring: Ring, sides: number[][], selected: Selected) => void} */
  function drawLinks(pen, { cut, slow }, { servers, size }, sides, selected) {
    for (const side of sides) {
      for (const a of side) {
        for (const b of side.filter((m) => m > a)) {
          const ends = [servers[a], servers[b]], there = cut.has(`${a} ${b}`), back = cut.has(`${b} ${a}`), bad = there || back || slow.has(`${a} ${b}`) || slow.has(`${b} ${a}`);
          pen.line(ends, bad ? { stroke: play.colour("bad"), width: 1.5, dash: [5, 5] } : { stroke: play.colour("line"), alpha: 0.7 });
          if (there || back) play.cross(pen, ...along(...ends, there && back ? 0.5 : there ? 0.62 : 0.38), size * 0.4, { stroke: play.colour("bad"), width: 3 });
        }
      }
    }
    if (selected.kind === "link") pen.line([servers[selected.server ?? 0], servers[selected.peer ?? 0]], { stroke: play.colour("accent"), width: 7, alpha: 0.3 });
  }

  /** @type {(pen: any, scene: Scene, ring: Ring, walls: Point[][], selected: Selected) => PlacedMessage[]} */
  function drawMessages(pen, scene, { servers, clients, radius, size }, walls, selected) {
    const placed = [], large = clamp(radius * 0.2, 5.5, 11);
    for (const message of scene.messages) {
      const from = servers[message.from] || clients, to = servers[message.to] || clients;
      if (!from || !to || from === to) continue;
      // Messages keep to the right, so that those in both directions pass each other.
      const length = distance(from, to), aside = Math.min(large * 0.6, 4) / length, edge = (/** @type {Point} */ p) => Math.min((p === clients ? size * 2.2 : radius + 8 + large * 0.6) / length, 0.45);
      const [a, b] = [edge(from), 1 - edge(to)].map((part) => along(from, to, part)).map(([x, y]) => [x - (to[1] - from[1]) * aside, y + (to[0] - from[0]) * aside]);
      const wall = scene.cut.has(`${message.from} ${message.to}`) ? play.firstWall(a, b, walls) - (large + 5) / distance(a, b) : Infinity;
      const end = clamp(Math.min(wall, message.lostAt === 0.5 && wall < 1 ? 1 : message.lostAt ?? 1), 0, 1), past = message.part - end;
      const at = along(a, b, scene.still ? message.part * end : clamp(message.part, 0, end)), r = message.routine ? large * 0.75 : large;
      if (message.lostAt !== undefined && past >= 0) {
        if (past < 0.4) play.cross(pen, ...at, r * (0.8 + past), { stroke: play.colour("bad"), width: 2.5, alpha: 1 - past / 0.4 });
        continue;
      }
      const tail = along(at, a, Math.min(r * 4 / (distance(at, a) || 1), 1));
      if (message.marked || message.id === selected.id) pen.circle(...at, r + 6, { fill: play.colour("accent"), stroke: play.colour("accent"), width: 2, alpha: 0.3 });
      pen.line([tail, at], { stroke: play.message(scene, message.name).colour, width: r * 0.55, alpha: 0.35 });
      play.drawMessage(pen, scene, message, ...at, r);
      if (!message.gone) placed.push({ message, at });
    }
    return placed;
  }

  /** @type {(scene: Scene, width: number, height: number) => Ring} */
  const ringOf = (scene, width, height) => play.ring(scene.servers.length, Boolean(scene.clients), scene.hasLogs ? 2 : 3, width, height);
  /** @type {(rows: number, size: number) => number} */
  const keyHeightOf = (rows, size) => rows && size * (rows * 1.45 + 0.5);

  /** Returns the number of rows in the key. In a wide picture, one is enough. @type {(scene: Scene, width: number, height: number) => number} */
  function keyRowsFor(scene, width, height) {
    if (!play.shows("key")) return 0;
    if (height > 330) return 2;
    if (width > 600) return height > 180 ? 1 : 0;
    if (height < 230) return 0;
    // On a phone, the servers' labels take precedence over the key.
    const withKey = ringOf(scene, width, height - keyHeightOf(2, play.keySize(width, height)));
    return withKey.lines >= Math.max(ringOf(scene, width, height).lines, 1) ? 2 : 0;
  }

  /**
   * Draws a scene, and returns where its parts are.
   * @type {(pen: any, width: number, height: number, scene: Scene, selected?: Selected) => {ring: Ring, messages: PlacedMessage[]}}
   */
  play.drawScene = (pen, width, height, scene, selected = { kind: "none" }) => {
    const small = play.keySize(width, height), rows = keyRowsFor(scene, width, height), keyHeight = keyHeightOf(rows, small);
    const sides = play.sides(scene.servers.length, scene.cut);
    const { ring, walls } = play.divide(ringOf(scene, width, height - keyHeight), sides), { size } = ring;
    drawLinks(pen, scene, ring, sides, selected);
    for (const wall of walls) {
      pen.line(wall, { stroke: play.colour("wall"), width: size * 0.75 });
      pen.line(wall, { stroke: play.colour("paper"), width: size * 0.75 + 1, dash: [1.5, size * 1.2] });
    }
    const messages = drawMessages(pen, scene, ring, walls, selected);
    if (ring.clients) {
      const [x, y] = ring.clients, wide = play.textWidth(scene.clients, size) + size * 1.4, chosen = selected.kind === "client";
      pen.box(x - wide / 2, y - size, wide, size * 2, { fill: play.colour("ground"), stroke: play.colour(chosen ? "accent" : "muted"), width: chosen ? 2.5 : 1, round: size });
      pen.text(x, y + size * 0.35, scene.clients, { fill: play.colour("ink"), size, align: "middle" });
    }
    scene.servers.forEach((s, m) => {
      drawServer(pen, s, ring.servers[m], ring, selected.kind === "server" && selected.server === m);
      if (ring.labels[m]) drawLabel(pen, s, ring.labels[m], ring, scene.words);
    });
    play.drawMessageLabels(pen, ring, messages, walls, width, height - keyHeight);
    if (keyHeight) {
      /** @type {KeyItem[]} */
      const key = play.messageKey(pen, scene, scene.types, small);
      if (scene.hasTimers) key.unshift({ text: scene.words.timer, draw: (x, y) => drawTimer(pen, [x, y], small * 0.42, 0.72, { stroke: play.colour("timer"), width: 2.5 }) });
      const font = play.fitKey(key, width, small);
      play.drawKey(pen, play.limitedKeyRows(key, width, font, rows), width, height - keyHeight + small * 0.4, font);
    }
    return { ring, messages };
  };

  /** @type {(pen: any, width: number, height: number, run: any, event: number, time: number, selected?: Selected) => void} */
  play.drawCluster = (pen, width, height, run, event, time, selected) => play.drawScene(pen, width, height, play.sceneOf(run, event, time), selected);
})();
