"use strict";
// The picture of a service on the page. It takes the place of the cluster, which is one click away.
(() => {
  const state = play.state, service = play.service, find = play.find, still = matchMedia("(prefers-reduced-motion: reduce)");
  const view = find("#service-view"), sheet = find("#service-sheet"), canvas = sheet.querySelector("canvas"), narrow = play.narrow;
  /** @type {{scene?: ServiceScene, key?: string, layout?: ServiceLayout, zoom: number, height: number}} */
  let placed = { zoom: 1, height: 0 };
  /** @type {ServiceSheet["chips"]} */
  let chips = [];

  /** Lays a scene out, as large as fits. A picture that needs more room scrolls. @param {ServiceScene} scene */
  function place(scene) {
    const { width, height } = play.sizeOf(view), grows = narrow.matches && !play.embedded, key = `${width} ${grows || height} ${play.type}`;
    if (placed.scene === scene && placed.key === key) return;
    let zoom = Math.min(Math.max(width / 860, 1), 1.5 * play.type), layout = play.layOutService(scene, width / zoom);
    for (let rows = 2; rows <= 3 && !state.runs[0].recording.picture.opening; rows++) { // only a playground has few messages
      const roomy = play.layOutService(scene, width / zoom, rows);
      if (roomy.height * zoom <= (grows ? 440 : height)) layout = roomy;
    }
    if (!grows && layout.height * zoom > height) {
      zoom = Math.max(height / layout.height, 0.85);
      layout = play.layOutService(scene, width / zoom);
    }
    placed = { scene, key, layout, zoom, height: scene.ladder ? Math.max(grows ? 420 : height / zoom, layout.height) : layout.height };
    sheet.style.height = `${Math.floor(placed.height * zoom)}px`;
  }

  /** Replaces the children of an element if their description has changed. @type {(element: HTMLElement, description: unknown, make: () => Node[]) => void} */
  function fill(element, description, make) {
    const key = JSON.stringify(description), focus = [...element.children].findIndex((child) => child === document.activeElement);
    if (element.dataset.key === key) return;
    element.dataset.key = key;
    play.fill(element, make());
    if (element.contains(document.activeElement)) return;
    /** @type {HTMLElement | undefined} */ (element.children[focus])?.focus({ preventScroll: true });
  }

  /** Gives each machine a button, for fingers, keyboards and screen readers. @type {(scene: ServiceScene, layout: ServiceLayout) => void} */
  function showMachines(scene, { frames, left }) {
    const stateOf = (/** @type {ServiceBox} */ b) => scene.status.find((s) => s.machine === b.machine)?.state ?? "";
    const button = (/** @type {ServiceBox} */ b, /** @type {object} */ attributes) =>
      play.button("", () => service.select(b.machine), { "data-machine": b.machine, "aria-pressed": String(b.machine === service.selected()), ...attributes });
    const spots = [...frames.values()].filter((f) => f.box.machine).map((f) => ({ b: f.box, state: stateOf(f.box), at: [f.x, f.y, f.w, f.h].map((n) => n * placed.zoom) }));
    fill(find("#service-spots"), [spots, service.selected()], () => spots.map(({ b, state: now, at: [x, y, w, h] }) => {
      const spot = button(b, { class: "service-spot", "aria-label": [b.title, now || b.note].filter(Boolean).join(", ") });
      Object.assign(spot.style, { left: `${x}px`, top: `${y}px`, width: `${w}px`, height: `${h}px` });
      return spot;
    }));
    fill(find("#service-below"), [left, left.map(stateOf), service.selected()], () => left.map((b) => {
      const element = b.machine ? button(b, {}) : play.make("span"), note = stateOf(b) || b.note;
      element.append(play.make("b", {}, b.machine ?? b.title), ...(note ? [" ", play.make("small", { class: stateOf(b) && "bad" }, note)] : []));
      return element;
    }));
  }

  /** @param {string} message */
  function follow(message) {
    service.followed = service.followed === message ? "" : message;
    play.redraw();
  }

  /** @param {ServiceScene} scene */
  function showFollowing({ step, number }) {
    const button = find("#service-follow"), message = service.followed || step.message, steps = service.followed ? service.stepsOf(message) : [];
    button.disabled = !message;
    button.ariaPressed = String(Boolean(service.followed));
    button.value = message ?? "";
    play.setText(button, service.followed ? `${message}: step ${steps.filter((/** @type {number} */ n) => n <= number).length} of ${steps.length} ✕` : `Follow ${message ?? "a message"}`);
  }

  /** Scrolls a tall picture to where a step ends. @param {ServiceStep} step */
  function reveal({ route = [] }) {
    const f = placed.layout?.frames.get(route[route.length - 1]), { height } = play.sizeOf(view), { zoom } = placed;
    if (f && placed.height * zoom > height + 1) view.scrollTop = Math.min(Math.max(view.scrollTop, (f.y + f.h + 8) * zoom - height), (f.y - 8) * zoom);
  }

  /** @param {ServiceScene} scene */
  function captionOf(scene) {
    const [run] = state.runs, violation = run.violationsAt(state.events[0], state.time).at(-1);
    return violation ? { text: play.describeViolation(run, violation, state.events[0]), bad: true } : { text: scene.step.text, bad: false };
  }

  const travels = 700; // milliseconds
  let moving = { number: -1, since: 0 };
  /** @type {any} */
  let seen;
  function draw() {
    const [run] = state.runs, shown = service.shown();
    document.documentElement.classList.toggle("service", shown);
    find("#service-back").hidden = shown || state.runs.length > 1 || !run.recording.picture;
    if (seen !== run && seen?.recording.link.split("?")[0] !== run.recording.link.split("?")[0]) service.followed = "";
    if (seen !== run && shown && state.time === 0 && run.recording.picture.opening) service.go(run.recording.picture.opening, { keepsProblem: true });
    seen = run;
    const scene = shown && service.scene();
    if (!scene || !play.sizeOf(view).width) return;
    place(scene);
    if (scene.number !== moving.number) {
      moving = { number: scene.number, since: scene.number > moving.number && !still.matches && !(state.playing && state.speed) ? performance.now() : -travels };
      reveal(scene.step);
    }
    const { layout, zoom, height } = /** @type {Required<typeof placed>} */ (placed), pen = new play.CanvasPen(canvas, layout.width * zoom, Math.floor(height * zoom));
    const passed = scene.step.route?.length > 1 ? Math.min((performance.now() - moving.since) / travels, 1) : 1;
    pen.on.scale(zoom, zoom);
    chips = play.drawService(pen, scene, layout, height, state.time, passed * passed * (3 - 2 * passed));
    if (passed < 1) play.redraw();
    showMachines(scene, layout);
    showFollowing(scene);
    service.showActions(scene);
    play.setText(find("#service h2"), `${run.recording.family}: ${play.titleOf(run)}`);
    const { text, bad } = captionOf(scene);
    play.say(text, bad);
  }
  play.draws(draw);
  play.onResize(() => { if (state.runs.length) draw(); });

  /** Returns the picture as SVG, with its title and its sentence. */
  service.picture = () => {
    const scene = service.scene(), { title, text } = play.captions(), width = 1000, pen = new play.SvgPen();
    const sentence = text ? { text, bad: false } : captionOf(scene), layout = play.layOutService(scene, width);
    const heading = play.textBlock(title, width - 48, { fill: play.colour("ink"), size: 20, bold: true });
    const footer = play.textBlock(sentence.text, width - 48, { fill: play.colour(sentence.bad ? "bad" : "ink"), size: 17, align: "middle" });
    const top = heading.height + 28, bottom = top + layout.height, height = bottom + footer.height + 33;
    pen.box(0, 0, width, height, { fill: play.colour("paper") });
    heading.draw(pen, 24, 14);
    pen.move(0, top, () => play.drawService(pen, scene, layout, layout.height, state.time));
    footer.draw(pen, 24, bottom + 17);
    return { text: pen.finish(width, height), width, height };
  };

  /** @param {MouseEvent} e */
  function chipAt(e) {
    const { left, top } = sheet.getBoundingClientRect(), x = (e.clientX - left) / placed.zoom, y = (e.clientY - top) / placed.zoom;
    return chips.findLast((c) => x >= c.x - 2 && x <= c.x + c.w + 2 && y >= c.y - 3 && y <= c.y + c.h + 3);
  }
  // A message lies on top of the button of its machine.
  sheet.addEventListener("click", (/** @type {MouseEvent} */ e) => {
    const chip = e.detail && chipAt(e);
    if (chip) { e.stopPropagation(); follow(chip.message); }
  }, true);
  sheet.addEventListener("mousemove", (/** @type {MouseEvent} */ e) => {
    const chip = chipAt(e);
    sheet.title = chip ? `Follow ${chip.message}` : "";
    sheet.style.cursor = chip ? "pointer" : "";
  });
  find("#service-follow").addEventListener("click", () => follow(find("#service-follow").value));
  for (const [id, servers] of [["#service-servers", true], ["#service-back", false]]) find(id).addEventListener("click", () => { service.servers = servers; play.redraw(); });
})();
