"use strict";
// A click on a message selects it, and a card shows its fields. In a run, another click loses it.
(() => {
  const state = play.state;

  play.MessageCard = class {
    constructor() {
      this.root = play.make("div", { class: "card", role: "status", hidden: true });
      this.text = "";
    }

    /**
     * Shows the fields of a message in the corner that is furthest from it, or hides the card.
     * @param {PlacedMessage | undefined} placed
     * @param {string | undefined} fields a line "name: value" for each
     * @param {string} invitation explains what another click does, because a touch screen has no tooltips
     * @param {number} width
     * @param {number} height
     */
    show(placed, fields, invitation, width, height) {
      this.root.hidden = !placed;
      if (!placed) return;
      const { message, at: [x, y] } = placed;
      this.root.classList.toggle("right", x < width / 2);
      this.root.classList.toggle("bottom", y < height / 2);
      const text = `${message.name}\n${fields}\n${invitation}`;
      if (text === this.text) return;
      this.text = text;
      const rows = [...(fields ?? "").matchAll(/^(.*?): (.*)$/gm)];
      const cells = rows.flatMap(([, name, value]) => [play.make("dt", {}, name), play.make("dd", {}, value)]);
      this.root.replaceChildren(play.make("strong", {}, message.name), play.make("dl", {}, ...cells), play.make("small", {}, invitation));
    }
  };

  /** Lists the messages that are in flight in a run. @type {(run: number) => SceneMessage[]} */
  const inFlight = (run) => play.sceneAt(run).messages.filter((/** @type {SceneMessage} */ m) => !m.gone);

  let wasPlaying = false;

  /** @type {(message: SceneMessage, run: number) => Promise<void>} */
  play.pickMessage = ({ id, from, to }, run) => {
    if (play.selectedIn(run).id === id) return play.loseSelected();
    if (state.playing || state.selected.kind !== "message") wasPlaying = state.playing;
    play.pause();
    return play.busy(async () => {
      const shown = state.runs[run], fields = await play.call("fields", { link: shown.recording.link, at: Math.ceil(state.time), id });
      if (state.runs[run] === shown) play.select({ kind: "message", run, id, from, to, fields });
    });
  };

  /** Selects the next or the previous message of any run. Heartbeats come last. @param {number} direction */
  play.pickNextMessage = (direction) => {
    if (!state.runs[0].recording.live || play.service.shown()) return;
    const flying = [...state.runs.keys()].flatMap((run) => inFlight(run).map((m) => ({ ...m, run })));
    const drawn = flying.filter((m) => m.from !== m.to && m.part < (m.lostAt ?? Infinity));
    const all = [...drawn.filter((m) => !m.routine), ...drawn.filter((m) => m.routine)];
    if (direction < 0) all.reverse();
    const current = all.findIndex((m) => m.id === play.selectedIn(m.run).id);
    const next = (current + 1) % all.length;
    if (all.length && next !== current) play.pickMessage(all[next], all[next].run);
  };

  play.loseSelected = async () => {
    const { kind, run, id, from, to } = state.selected;
    if (kind !== "message" || !play.offers("drop")) return;
    const onLink = inFlight(run).filter((m) => m.from === from && m.to === to).sort((a, b) => a.id - b.id);
    const place = onLink.findIndex((m) => m.id === id);
    play.select({ kind: "none" });
    if (place < 0) return;
    const drop = { kind: "drop", server: from, peer: to, nth: place && place + 1 };
    await play.actOnEach([...state.runs.keys()].map((i) => i === run && drop));
    if (wasPlaying) play.playOn();
  };

  // The selection ends when the message arrives.
  play.draws(() => {
    const { kind, run, id } = state.selected;
    if (kind === "message" && !inFlight(run).some((m) => m.id === id)) state.selected = { kind: "none" };
  });
})();
