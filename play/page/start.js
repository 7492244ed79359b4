"use strict";
// Puts the page together: pictures for each run, menus, the recording inside the page or the engine.
(() => {
  const state = play.state, pictures = [];
  const election = "timeout"; // busy runs begin when the first server runs for election

  // built makes the pictures of the runs that are shown.
  let shownScenario;
  play.built = () => {
    play.recall();
    const run = state.runs[0].recording;
    if (run.scenario !== shownScenario) forgetChoices();
    shownScenario = run.scenario;
    if (!state.runs[state.selected.run ?? 0]) play.select({ kind: "none" });
    showChoice(run);
    if (!play.find("#player").hidden) play.markSubject(run.scenario);
    const scenario = play.scenarioOf(run.scenario);
    if (scenario) for (const option of play.find("#protocol").options) option.hidden = option.disabled = !scenario.protocols.includes(option.value);
    document.title = `${play.titleOf(state.runs[0])} – Quorumlab`;
    play.showTools(state.runs.length > 1 || !run.live || run.violations.length > 0 || run.verdict === "violation" || Boolean(play.path.of(state.runs[0])) || !play.isQuiet(state.runs[0]));
    play.setText(play.find("#about"), aboutOf(run));
    const settings = changesOf(run).filter((setting) => !isFaults(setting));
    play.setText(play.find("#settings"), settings.length ? `Settings: ${settings.join(", ")}` : "");
    document.body.classList.toggle("pair", state.runs.length > 1);
    if (pictures.length !== state.runs.length) {
      pictures.length = 0;
      state.runs.forEach((_, i) => pictures.push({ title: play.make("h2"), views: [new play.Cluster(i), new play.Logs(i), new play.SpaceTime(i), new play.Caption(i)] }));
      play.find("#runs").replaceChildren(...pictures.map((p) => play.make("section", { class: "run" }, p.title, p.views[0].root, p.views[1].root)));
      play.find("#times").replaceChildren(...pictures.map((p) => p.views[2].root));
      play.placeCaptions(pictures.length > 1 ? pictures.map((p) => p.views[3].root) : []);
    }
    state.runs.forEach((r, i) => {
      const { title, views } = pictures[i], name = play.nameOf(i);
      title.replaceChildren(play.make("b", {}, name), play.make("span", {}, `: ${play.titleOf(r)}`));
      title.dataset.family = views[3].root.dataset.family = r.recording.family;
      title.parentElement.ariaLabel = views[2].root.dataset.name = views[3].root.dataset.name = name;
    });
  };

  /** Sets the header's menus and seed to those of a recording. */
  function showChoice({ scenario, protocol, seed }) {
    play.find("#scenario").value = scenario;
    play.find("#protocol").value = protocol;
    play.find("#seed").value = seed;
  }

  /** Resets the view and the selection, which refer to the machines of the previous scenario. */
  function forgetChoices() {
    play.service.servers = undefined;
    play.service.select(undefined);
    play.select({ kind: "none" });
  }

  // settingsOf returns the text after set= in the link of a recording.
  const settingsOf = (recording) => recording.link?.match(/[?&]set=([^&]*)/)?.[1] ?? "";
  // changesOf lists these settings, without the terms. A second fault in the setting "faults" has a comma in its name.
  const changesOf = (recording) => settingsOf(recording).split(";").filter((setting) => /^(?!terms=)[\w-]+=/.test(setting));
  const isFaults = (setting) => setting.startsWith("faults=");

  // aboutOf returns the story of a run's scenario, as far as it is true with the run's settings.
  function aboutOf(recording) {
    const changes = changesOf(recording);
    if (!recording.about || changes.some(isFaults)) return "";
    return changes.length ? `With the default settings: ${recording.about}` : recording.about;
  }

  // titleOf returns the title of a run. That of its scenario, such as "Nothing goes wrong", needn't be true with other faults.
  play.titleOf = (run) => {
    const { faults, title, scenario } = run.recording, own = faults.filter((f) => f.own), changes = changesOf(run.recording);
    const others = changes.filter((setting) => !isFaults(setting)), settings = others.length ? ` (${others.join(", ")})` : "";
    if (changes.some(isFaults)) return `${scenario}, with ${faults.length > 1 ? `${faults.length} faults` : faults[0]?.label ?? "no faults"}${settings}`;
    if (!own.length || play.scenarioOf(scenario)?.playground) return title + settings;
    return `${scenario}, with ${own.length > 1 ? `${own.length} added faults` : `an added fault: ${own[0].label}`}${settings}`;
  };

  // preview names the run of a link until the engine has loaded and run it. A cluster is shown before its servers start.
  function preview(link) {
    const [name, protocol, seed] = link.split(/[/?~]/), scenario = play.scenarioOf(name);
    if (!scenario) return;
    showChoice({ scenario: name, protocol, seed: seed || "" });
    play.markSubject(name);
    if (scenario.subject !== "consensus" || !scenario.servers || play.embedded) return;
    const canvas = play.make("canvas", { "aria-hidden": "true", class: "preview" }), cluster = play.make("div", { class: "cluster picture" }, canvas);
    const heading = play.make("h2", {}, scenario.title);
    play.find("#runs").replaceChildren(play.make("section", { class: "run" }, heading, cluster, play.make("div", { class: "logs" })));
    const server = (i) => ({ ...play.fromInsight({}), name: `S${i + 1}`, up: true, role: "", term: "" });
    const scene = { servers: Array.from({ length: scenario.servers }, (_, i) => server(i)), clients: "clients", messages: [], types: [], cut: new Set(), slow: new Set(), hasLogs: true, words: {} };
    const { clientWidth: width, clientHeight: height } = cluster;
    if (width && height) play.drawScene(new play.CanvasPen(canvas, width, height), width, height, scene);
  }

  const draw = () => { for (const p of pictures) for (const view of p.views) view.draw(state); };
  play.draws(draw);
  play.onResize(() => { if (state.runs.length) { draw(); play.redraw(); } });

  /**
   * Returns the link of a chosen run, and the settings that its protocol has no equivalent of. Another seed or
   * protocol keeps the settings, so that the user can go through the runs of a study's point.
   * @type {(scenario: string, protocol: string, seed: string) => Promise<{link: string, omitted: string[]}>}
   */
  async function linkWithSettings(scenario, protocol, seed) {
    const shown = state.runs[0]?.recording, settings = shown?.scenario === scenario ? settingsOf(shown) : "";
    if (!settings || shown.protocol === protocol) return { link: play.newLink(scenario, protocol, seed, settings), omitted: [] };
    return play.call("counterpart", { link: play.newLink(scenario, shown.protocol, seed, settings), protocol });
  }

  const maxSeed = 2n ** 64n - 1n;
  let choices = 0; // if multiple runs are loading, only the latest is shown
  const choose = () => play.busy(async () => {
    const mine = ++choices;
    try {
      await openChoice(mine);
    } catch (error) {
      if (mine === choices && state.runs.length) { // the previous run is still shown
        const { recording } = state.runs[0], field = play.find("#seed");
        showChoice(document.activeElement === field ? { ...recording, seed: field.value } : recording); // let the user correct a typo
      }
      throw error;
    }
  });

  async function openChoice(mine) {
    const protocols = play.scenarioOf(play.find("#scenario").value).protocols;
    const protocol = protocols.includes(play.find("#protocol").value) ? play.find("#protocol").value : protocols[0];
    const seed = play.find("#seed").value.trim() || "1";
    if (!/^\d+$/.test(seed) || BigInt(seed) > maxSeed) throw new Error(`The seed must be a whole number from 0 to ${maxSeed}.`);
    const { link, omitted } = await linkWithSettings(play.find("#scenario").value, protocol, seed);
    const run = await play.load(link), begins = () => run.recording.marks.some((m) => m.kind === election);
    const quiet = play.isQuiet(run);
    if (!quiet && !begins()) await run.rest;
    if (mine !== choices) return undefined;
    play.reportOmitted(run.recording.family, omitted);
    if (quiet) return play.replace([run], "").then(play.start);
    return play.replace([run], begins() ? election : "");
  }

  play.stepped = (undo, redo) => {
    play.find("#undo").disabled = !undo;
    play.find("#redo").disabled = !redo;
  };

  // modes shows step mode or the player. It reports whether step mode handles a link.
  play.modes = (link) => {
    const steps = link.startsWith("step");
    play.find("#step").hidden = !steps;
    play.find("#player").hidden = steps;
    play.markSubject(steps ? undefined : link.split("/")[0] || state.runs[0]?.recording.scenario);
    play.find("#mode-step").ariaPressed = String(steps);
    if (steps && play.step.open) { play.pause(); play.showTools(false); play.step.open(play.find("#step")); play.busy(() => play.step.go(link.slice(5))); }
    else if (play.step) play.step.hide();
    return steps;
  };

  async function begin() {
    play.addControls();
    play.addSaves();
    play.addLecture();
    play.addCompare();
    const on = (id, does) => play.find(id).addEventListener("click", does);
    on("#undo", play.undo);
    on("#redo", play.redo);
    // Enter also fires the seed's change event. Submitting the form would reload the page.
    play.find("form.choice").addEventListener("submit", (e) => e.preventDefault());
    on("#lecture", play.lecture);
    on("#theme", play.switchTheme);
    on("#more", play.toggleTools);
    on("#help", play.showKeys);
    on("#mode-step", () => { location.hash = "step/"; });
    const menus = (e) => { for (const menu of document.querySelectorAll(".tools details[open], .actions details[open]")) if (e.key === "Escape" || !menu.contains(e.target)) menu.open = false; };
    document.addEventListener("click", menus);
    document.addEventListener("keydown", (e) => { if (e.key === "Escape") menus(e); });

    if (await play.openRecordings()) return;
    for (const id of ["#scenario", "#protocol", "#seed"]) play.find(id).addEventListener("change", choose);
    play.catalogue = await play.call("catalogue");
    play.listScenarios();
    play.find("#protocol").append(...play.catalogue.protocols.map((p) => play.make("option", { value: p.name }, p.family)));
    play.setActions(play.catalogue.actions);
    const link = play.address.current();
    play.first = play.firstLinkOf("consensus");
    if (play.modes(link)) return;
    preview(link);
    if (!await play.open(link || play.first) && !state.runs.length) await play.open(play.first); // the page says what is wrong with the link
    play.keepAddress();
    if ((!link || link === play.first) && !play.embedded && !matchMedia("(prefers-reduced-motion: reduce)").matches) play.start();
  }

  play.busy(begin);
})();
