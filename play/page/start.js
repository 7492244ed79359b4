"use strict";
// Puts the page together: pictures for each run, menus, the recording inside the page or the engine.
(() => {
  const state = play.state, pictures = [];
  const election = "timeout"; // new runs begin when the first server runs for election

  // built makes the pictures of the runs that are shown.
  play.built = () => {
    play.recall();
    const run = state.runs[0].recording;
    play.find("#scenario").value = run.scenario;
    nameScenario();
    play.find("#protocol").value = run.protocol;
    play.find("#seed").value = run.seed;
    const scenario = play.catalogue && play.catalogue.scenarios.find((s) => s.name === run.scenario);
    if (scenario) for (const option of play.find("#protocol").options) option.hidden = option.disabled = !scenario.protocols.includes(option.value);
    document.title = `${run.title} – Quorumlab`;
    document.body.classList.toggle("pair", state.runs.length > 1);
    if (pictures.length !== state.runs.length) {
      pictures.length = 0;
      state.runs.forEach((_, i) => pictures.push({ title: play.make("h2"), about: play.make("p", { class: "about" }), views: [new play.Cluster(i), new play.Logs(i), new play.SpaceTime(i)] }));
      play.find("#runs").replaceChildren(...pictures.map((p) => play.make("section", { class: "run" }, play.make("div", {}, p.title, p.about), p.views[0].root, p.views[1].root)));
      play.find("#times").replaceChildren(...pictures.map((p) => p.views[2].root));
      sizes.disconnect();
      for (const p of pictures) for (const view of p.views) sizes.observe(view.root);
    }
    state.runs.forEach((r, i) => {
      play.setText(pictures[i].title, title(r));
      play.setText(pictures[i].about, r.recording.about || "");
      pictures[i].about.title = r.recording.about || "";
    });
  };
  const title = (run) => `${run.recording.family}${run.recording.faults.some((f) => f.own) ? ", with your changes" : ""}: ${run.recording.title}`;

  // preview shows the cluster of a link before its servers start, until the engine has loaded and run it.
  function preview(link) {
    const [name, protocol, seed] = link.split(/[/?~]/), scenario = play.catalogue.scenarios.find((s) => s.name === name);
    if (!scenario || !scenario.servers) return;
    const canvas = play.make("canvas", { "aria-hidden": "true" }), cluster = play.make("div", { class: "cluster picture" }, canvas);
    const heading = play.make("div", {}, play.make("h2", {}, scenario.title), play.make("p", { class: "about" }, scenario.about));
    play.find("#runs").replaceChildren(play.make("section", { class: "run" }, heading, cluster));
    const run = {
      recording: { servers: Array.from({ length: scenario.servers }, (_, i) => `S${i + 1}`), clients: ["C1"] },
      state: () => ({ v: { up: true, role: "", term: "" } }), faultsAt: () => [], inFlight: () => [],
    };
    const { clientWidth: width, clientHeight: height } = cluster;
    if (width && height) play.drawCluster(new play.CanvasPen(canvas, width, height), width, height, run, 0, 0, null);
    play.find("#scenario").value = name;
    play.find("#protocol").value = protocol;
    play.find("#seed").value = seed || "";
    nameScenario();
  }

  const draw = () => { for (const p of pictures) for (const view of p.views) view.draw(state); };
  play.draws(draw);
  // This draws pictures of another size before the browser shows them.
  const sizes = new ResizeObserver(() => { if (state.runs.length) { draw(); play.redraw(); } });

  const choose = () => play.busy(async () => {
    const protocols = play.catalogue.scenarios.find((s) => s.name === play.find("#scenario").value).protocols;
    const protocol = protocols.includes(play.find("#protocol").value) ? play.find("#protocol").value : protocols[0];
    const seed = play.find("#seed").value.trim() || "1";
    const run = await play.load(`${play.find("#scenario").value}/${protocol}/${seed}`), begins = () => run.recording.marks.some((m) => m.kind === election);
    if (!begins()) await run.rest;
    return play.replace([run], begins() ? election : "");
  });

  play.stepped = (undo, redo) => {
    play.find("#undo").disabled = !undo;
    play.find("#redo").disabled = !redo;
  };

  // modes shows step mode or the player. It reports whether step mode handles a link.
  play.modes = (link) => {
    const steps = link.startsWith("step");
    play.find("#step").hidden = !steps;
    play.find("#player").hidden = steps;
    play.find("#mode-run").ariaPressed = String(!steps);
    play.find("#mode-step").ariaPressed = String(steps);
    if (steps && play.step.open) { play.pause(); play.step.open(play.find("#step")); play.step.go(link.slice(5)); }
    return steps;
  };

  // listScenarios fills the menu. The closed menu has only room for a name.
  function listScenarios() {
    const menu = play.find("#scenario"), groups = new Map([["", menu]]);
    for (const s of play.catalogue.scenarios) {
      if (!groups.has(s.group)) { groups.set(s.group, play.make("optgroup", { label: s.group })); menu.append(groups.get(s.group)); }
      groups.get(s.group).append(play.make("option", { value: s.name, "data-text": `${s.name}: ${s.title}` }));
    }
  }
  const nameScenario = () => {
    for (const o of play.find("#scenario").options) if (o.dataset.text) o.textContent = o.selected ? o.value : o.dataset.text;
  };

  async function begin() {
    play.addControls();
    play.addSaves();
    play.addLecture();
    play.addCompare();
    play.listKeys();
    const on = (id, does) => play.find(id).addEventListener("click", does);
    on("#undo", () => history.back());
    on("#redo", () => history.forward());
    on("#lecture", play.lecture);
    on("#theme", play.switchTheme);
    on("#more", () => { play.find("#more").ariaExpanded = String(play.find("header").classList.toggle("open")); });
    on("#help", () => play.find("#keys").showModal());
    on("#mode-run", () => { location.hash = play.state.runs.length ? play.link() : ""; });
    on("#mode-step", () => { location.hash = "step/"; });
    const menus = (e) => { for (const menu of document.querySelectorAll(".tools details[open], .actions details[open], .others[open]")) if (e.key === "Escape" || !menu.contains(e.target)) menu.open = false; };
    document.addEventListener("click", menus);
    document.addEventListener("keydown", (e) => { if (e.key === "Escape") menus(e); });

    if (await play.openRecordings()) return;
    for (const id of ["#scenario", "#protocol", "#seed"]) play.find(id).addEventListener("change", choose);
    play.catalogue = await play.call("catalogue");
    listScenarios();
    play.find("#protocol").append(...play.catalogue.protocols.map((p) => play.make("option", { value: p.name }, p.family)));
    play.setActions(play.catalogue.actions);
    const link = play.address.current(), [easiest] = play.catalogue.scenarios;
    play.first = `${easiest.name}/${easiest.protocols[0]}/1?at=${election}`;
    if (play.modes(link)) return;
    preview(link);
    await play.open(link || play.first);
    if (!state.runs.length) await play.open(play.first); // the page says what is wrong with the link
    play.keepAddress();
  }

  play.busy(begin);
})();
