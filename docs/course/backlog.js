"use strict";
// Turns each element of the class "backlog" into a figure with sliders. Each position of the sliders is
// a run of the scenario queue-simple, which the engine of the player makes.
//
//   <div class="backlog" data-set="publish-rate=5;work-time=100ms" data-sliders="publish-rate">
//
// The names are those of "quorumlab list settings", except for "away", which pauses the first consumer.
// With the attribute data-challenge, the figure also shows the verdict on the lesson's challenge.

/**
 * @typedef {object} BacklogSlider
 * @property {string} label
 * @property {[number, number, number]} [range] its lowest and highest position, and the step
 * @property {string[]} [choices] instead of a range
 * @property {string} [unit]
 * @property {(position: number) => string} [write] returns the value of the setting, if that isn't the position
 * @property {(value: string) => number} [read] is the inverse of write
 */
(() => {
  /** @type {Record<string, BacklogSlider>} */
  const sliders = {
    "publish-rate": { label: "Producer:", range: [1, 30, 1], unit: " msg/s" },
    "work-time": {
      label: "Each consumer:", range: [2, 30, 1], unit: " msg/s",
      write: (rate) => `${Math.round(1e4 / rate) / 10}ms`,
      read: (time) => 1000 / parseFloat(time),
    },
    "consumers": { label: "Consumers:", range: [1, 4, 1] },
    "burst": { label: "Burst:", range: [0, 150, 10], unit: " messages" },
    "away": { label: "Consumer pause:", range: [0, 15, 1], unit: " s" },
    "queue-limit": { label: "Queue limit:", range: [5, 100, 5], unit: " messages" },
    "overflow": { label: "When the queue is full:", choices: ["block", "drop", "refuse"] },
  };
  const awayFrom = 5; // seconds
  const { make } = play;

  /** @param {Map<string, string>} settings */
  function linkOf(settings) {
    const set = [...settings].filter(([name]) => name !== "away").map((setting) => setting.join("="));
    const away = Number(settings.get("away") ?? 0);
    const faults = away ? `&faults=pause,start=${awayFrom}s,end=${awayFrom + away}s,target=C2` : "";
    return `queue-simple/alone/50?v=8&set=servers=1;${set.join(";")}${faults}`;
  }

  /** @type {(name: string, settings: Map<string, string>, changed: () => void) => HTMLElement} */
  function makeSlider(name, settings, changed) {
    const { label, range, choices, unit = "", write = String, read = Number } = sliders[name];
    const value = settings.get(name) ?? "";
    const shownValue = make("b");
    const input = range
      ? make("input", { type: "range", name, min: range[0], max: range[1], step: range[2], value: read(value) })
      : make("select", { name }, ...(choices ?? []).map((choice) => make("option", { selected: choice === value }, choice)));
    const showPosition = () => { shownValue.textContent = range ? input.value + unit : ""; };
    input.addEventListener("input", () => {
      settings.set(name, range ? write(Number(input.value)) : input.value);
      showPosition();
      changed();
    });
    showPosition();
    return make("label", {}, `${label} `, shownValue, input);
  }

  /** @param {Backlog} run */
  function summary(run) {
    const end = run.samples[run.samples.length - 1];
    const longest = Math.max(...run.samples.map((s) => s.queued));
    // A single message is usually only on its way to the queue.
    const blocked = Math.max(...run.samples.map((s) => s.blocked));
    const waiting = blocked > 1 ? ` Up to ${blocked} more waited at the producer.` : "";
    const lost = end.dropped ? ` Messages dropped: ${end.dropped}.` : end.refused ? ` Messages rejected: ${end.refused}.` : "";
    return `After ${run.duration} s, ${end.done} messages have been processed. They waited ${run.meanWait.toFixed(2)} s on average, ` +
      `and the queue held at most ${longest}.${waiting}${lost}`;
  }

  class Figure {
    /** @type {Backlog | undefined} */
    run;
    /** @type {Map<string, string>} The settings of the run, which may be behind the sliders. */
    shown = new Map();
    /** @type {(seconds: number) => void} */
    markTime = () => {};
    time = 0;
    playing = !matchMedia("(prefers-reduced-motion: reduce)").matches;
    visible = false;
    loading = false;

    /** @param {HTMLElement} element */
    constructor(element) {
      const pairs = (element.dataset.set ?? "").split(";").map((setting) => /** @type {[string, string]} */ (setting.split("=")));
      this.settings = new Map(pairs);
      const picture = () => {
        const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
        svg.role = "img";
        return svg;
      };
      this.flow = picture();
      this.flow.ariaLabel = "The producer, the queue and the consumers";
      this.plots = [picture(), picture()];
      this.status = make("p", { role: "status" }, "The simulator is starting.");
      this.button = make("button", { type: "button", click: () => this.setPlaying(!this.playing) });
      this.clock = make("input", { "type": "range", "min": 0, "step": "any", "aria-label": "Time", "input": () => this.scrub() });
      this.player = make("a", { target: "_blank", rel: "noopener" }, "Open in the player");
      this.challenge = element.dataset.challenge;
      this.verdict = this.challenge ? make("p", { id: "verdict", role: "status" }) : undefined;
      const controls = (element.dataset.sliders ?? "").split(" ").map((name) => makeSlider(name, this.settings, () => this.load()));
      element.replaceChildren(
        this.flow,
        make("div", { class: "plots" }, ...this.plots),
        make("div", { class: "sliders" }, ...controls),
        this.status,
        this.verdict ?? "",
        make("div", { class: "clock" }, this.button, this.clock, this.player),
      );
      this.setPlaying(this.playing);
      new ResizeObserver(() => this.draw()).observe(this.flow);
      new IntersectionObserver((entries) => { this.visible = entries[entries.length - 1].isIntersecting; }).observe(element);
    }

    /** Makes the run of the sliders. If they move in the meantime, it makes one more. */
    async load() {
      if (this.loading) return;
      this.loading = true;
      this.status.ariaBusy = "true";
      let settings;
      do {
        settings = new Map(this.settings);
        try {
          this.run = await play.call("backlog", { link: linkOf(settings) });
          this.shown = settings;
          this.draw();
          await this.judge();
        } catch (error) {
          this.status.textContent = error instanceof Error ? error.message : String(error);
        }
      } while (linkOf(settings) !== linkOf(this.settings));
      this.loading = false;
      this.status.ariaBusy = "false";
    }

    async judge() {
      if (!this.verdict) return;
      const { text, solved } = await play.call("challenge", { name: this.challenge, link: linkOf(this.shown) });
      this.verdict.textContent = text;
      this.verdict.classList.toggle("solved", solved);
      if (solved) dispatchEvent(new CustomEvent("solved", { detail: this.challenge })); // for course.js
    }

    draw() {
      if (!this.run) return;
      this.markTime = play.backlog.drawPlots(this.plots, this.run);
      this.status.textContent = summary(this.run);
      this.player.href = `../index.html#${linkOf(this.shown)}`;
      this.clock.max = this.run.duration;
      this.goTo(this.time);
    }

    /** @param {number} seconds */
    goTo(seconds) {
      if (!this.run) return;
      const { samples, duration } = this.run;
      this.time = Math.min(seconds, duration);
      this.clock.value = this.time;
      const sample = samples[Math.round((samples.length - 1) * this.time / duration)];
      const away = this.time >= awayFrom && this.time < awayFrom + Number(this.shown.get("away") ?? 0);
      const consumers = Number(this.shown.get("consumers") ?? 1);
      const limit = Number(this.shown.get("queue-limit") ?? Infinity);
      play.backlog.drawFlow(this.flow, sample, { consumers, away, limit });
      this.markTime(this.time);
    }

    scrub() {
      this.setPlaying(false);
      this.goTo(Number(this.clock.value));
    }

    /** @param {boolean} playing */
    setPlaying(playing) {
      this.playing = playing;
      this.button.textContent = playing ? "Pause" : "Play";
    }

    /** Lets real time pass. At its end, the run begins again. @param {number} seconds */
    advance(seconds) {
      if (this.run && this.playing && this.visible) this.goTo((this.time + seconds) % this.run.duration);
    }
  }

  const elements = /** @type {HTMLElement[]} */ ([...document.querySelectorAll(".backlog")]);
  const figures = elements.map((element) => new Figure(element));
  play.complain = (/** @type {string} */ text) => figures.forEach((figure) => { figure.status.textContent = text; });
  figures.forEach((figure) => figure.load());
  // A figure's text describes earlier slider positions until its pending run arrives.
  addEventListener("connection", (event) => {
    if (/** @type {CustomEvent<boolean>} */ (event).detail) return;
    for (const { status, verdict } of figures.filter((figure) => figure.loading)) {
      status.textContent = "Waiting for the connection.";
      verdict?.replaceChildren();
    }
  });

  const tick = 0.05; // seconds
  setInterval(() => figures.forEach((figure) => figure.advance(tick)), 1000 * tick);
})();
