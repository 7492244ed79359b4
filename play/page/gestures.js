"use strict";
// The cluster on the page, and what the user can do in it: click a server, a link or a message, or draw a wall.
// Servers have buttons on the picture, for fingers, keyboards and screen readers. So have messages that stand still.

/**
 * @typedef {object} ClusterHandlers
 * @property {(what: Selected) => void} select
 * @property {(message: SceneMessage, scene: Scene) => void} pick
 * @property {(servers: number[]) => void} split
 * @property {() => boolean} live whether pick and split work
 * @property {() => boolean} [paused] whether the messages of a run stand still
 * @property {(isSelected: boolean) => string} invitation returns a sentence that explains what a click on a message does
 */
(() => {
  const { along, distance, clamp } = play.geometry;

  /** @type {(p: Point, a: Point, b: Point) => number} */
  const toLine = (p, a, b) => distance(p, along(a, b, clamp(((p[0] - a[0]) * (b[0] - a[0]) + (p[1] - a[1]) * (b[1] - a[1])) / (distance(a, b) ** 2 || 1), 0, 1)));

  class ClusterView {
    /** @param {ClusterHandlers} handlers */
    constructor(handlers) {
      this.handlers = handlers;
      this.canvas = play.make("canvas", {
        "aria-hidden": "true", pointerdown: this.press.bind(this), pointermove: this.move.bind(this), pointerup: this.release.bind(this),
        pointercancel: () => this.drag(null), pointerleave: () => { this.tip.hidden = true; },
      });
      this.card = new play.MessageCard();
      this.tip = play.make("div", { class: "tip", hidden: true });
      this.root = play.make("div", { class: "cluster picture", role: "group", "aria-label": "Cluster" }, this.canvas, this.card.root, this.tip);
      /** @type {Map<string, HTMLElement>} */
      this.spots = new Map();
      /** @type {{scene: Scene, selected: Selected, ring: Ring, messages: PlacedMessage[]} | null} */
      this.shown = null;
      /** @type {Point[] | null} the line that the user is drawing */
      this.line = null;
    }

    /**
     * @param {Scene} scene
     * @param {Selected} selected
     */
    show(scene, selected) {
      const { width, height } = play.sizeOf(this.root);
      if (!width || !height) return;
      const pen = new play.CanvasPen(this.canvas, width, height), { ring, messages } = play.drawScene(pen, width, height, scene, selected);
      this.shown = { scene, selected, ring, messages };
      const picked = messages.find((/** @type {PlacedMessage} */ p) => p.message.id === selected.id);
      this.card.show(picked, selected.fields ?? picked?.message.fields, picked ? this.handlers.invitation(true) : "", width, height);
      if (this.line && distance(...this.line) > 12) pen.line(this.line, { stroke: play.colour("wall"), width: 6, dash: [12, 4], alpha: 0.7 });
      const old = new Set(this.spots.keys());
      /** @type {(what: Selected, at: Point, side: number, label: string, pressed: boolean, click?: () => void) => void} */
      const spot = (what, [x, y], side, label, pressed, click) => {
        const key = JSON.stringify(what), place = `left:${x - side / 2}px;top:${y - side / 2}px;width:${side}px;height:${side}px`;
        const button = this.spots.get(key) || this.root.appendChild(play.make("button", { type: "button", class: `spot ${what.kind}` }));
        this.spots.set(key, button);
        old.delete(key);
        button.onclick = click || (() => this.handlers.select(pressed ? { kind: "none" } : what));
        for (const [name, value] of [["style", place], ["aria-label", label], ["aria-pressed", String(pressed)]]) if (button.getAttribute(name) !== value) button.setAttribute(name, value);
      };
      scene.servers.forEach((s, server) => spot({ kind: "server", server }, ring.servers[server], Math.max(2 * ring.radius, 44),
        `${s.name}: ${[s.role, s.up && s.term, s.trouble].filter(Boolean).join(", ")}`, selected.kind === "server" && selected.server === server));
      if (ring.clients) spot({ kind: "client" }, ring.clients, Math.max(ring.size * 4, 44), "Clients", selected.kind === "client");
      const name = (/** @type {number} */ machine) => scene.servers[machine]?.name ?? scene.clients;
      const standStill = scene.still || (this.handlers.live() && this.handlers.paused?.());
      for (const { message: m, at } of standStill ? /** @type {PlacedMessage[]} */ (messages) : []) {
        spot({ kind: "message", id: m.id }, at, scene.still ? 26 : 44, `From ${name(m.from)} to ${name(m.to)}: ${m.text}`, selected.id === m.id, () => this.handlers.pick(m, scene));
      }
      for (const key of old) { this.spots.get(key)?.remove(); this.spots.delete(key); }
    }

    /** @param {PointerEvent} e */
    messageAt(e) {
      const far = (/** @type {PlacedMessage} */ p) => distance(p.at, [e.offsetX, e.offsetY]);
      return this.shown?.messages.filter((p) => far(p) < (e.pointerType === "mouse" ? 16 : 26)).sort((a, b) => far(a) - far(b))[0]?.message;
    }

    /** @param {Point[] | null} line */
    drag(line) {
      this.line = line;
      if (this.shown) this.show(this.shown.scene, this.shown.selected);
    }

    /** A message counts where it is at the press, because it moves on. @param {PointerEvent} e */
    press(e) {
      if (e.button) return;
      this.pressed = this.messageAt(e);
      this.line = [[e.offsetX, e.offsetY], [e.offsetX, e.offsetY]];
      this.canvas.setPointerCapture(e.pointerId);
    }

    /** @param {PointerEvent} e */
    move(e) {
      const message = !this.line && this.messageAt(e), live = this.handlers.live();
      if (this.line && live && play.offers("split")) this.drag([this.line[0], [e.offsetX, e.offsetY]]);
      this.canvas.style.cursor = message && live ? "pointer" : "";
      const invitation = message && live && this.handlers.invitation(message.id === this.shown?.selected.id);
      play.showTip(this.tip, e, message ? [message.text, invitation].filter(Boolean).join("\n") : "");
    }

    /** @param {PointerEvent} e */
    release(e) {
      if (!this.line || !this.shown) return;
      const [a] = this.line, b = /** @type {Point} */ ([e.offsetX, e.offsetY]), { ring: { servers }, scene } = this.shown, all = [...servers.keys()];
      this.drag(null);
      this.tip.hidden = true;
      if (distance(a, b) > 40) {
        const left = all.filter((m) => (b[0] - a[0]) * (servers[m][1] - a[1]) < (b[1] - a[1]) * (servers[m][0] - a[0]));
        const fewer = left.length * 2 <= all.length ? left : all.filter((m) => !left.includes(m));
        if (fewer.length && this.handlers.live() && play.offers("split")) this.handlers.split(fewer);
      } else if (this.pressed) {
        if (this.handlers.live()) this.handlers.pick(this.pressed, scene);
      } else {
        const links = all.flatMap((server) => all.slice(server + 1).map((peer) => ({ server, peer, far: toLine(a, servers[server], servers[peer]) })));
        const [link] = links.filter((l) => l.far < 8).sort((p, q) => p.far - q.far);
        this.handlers.select(link && play.offers("cut") ? { kind: "link", server: link.server, peer: link.peer } : { kind: "none" });
      }
    }
  }
  play.ClusterView = ClusterView;

  /** Explains what a click on a message does in a run. A lesson may not allow dropping messages. @param {boolean} isSelected */
  function describeClick(isSelected) {
    if (!play.offers("drop")) return isSelected ? "" : "Click to see its fields.";
    return isSelected ? "Click it again to drop it." : "Click to see its fields, and again to drop it.";
  }

  // Cluster shows a run.
  play.Cluster = class extends ClusterView {
    /** @param {number} index */
    constructor(index) {
      super({
        select: (what) => play.select({ ...what, run: index }),
        invitation: describeClick,
        live: () => play.state.runs[index].recording.live,
        split: ([server, ...others]) => play.act({ kind: "split", server, with: others }, index),
        pick: (message) => play.pickMessage(message, index),
        paused: () => !play.state.playing,
      });
      this.index = index;
    }

    draw() { this.show(play.sceneAt(this.index), play.selectedIn(this.index)); }
  };
})();
