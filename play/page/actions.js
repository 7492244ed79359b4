"use strict";
// What the user can do to the selected server, link or client. Each action adds a fault to the run.
(() => {
  const state = play.state;
  let actions = [], built = "", direction = "both";

  const form = play.make("form", { class: "menu", submit: (e) => e.preventDefault() });

  // idleClient returns a client that waits for nothing, as an index behind the servers.
  function idleClient() {
    const [run] = state.runs, { servers, clients } = run.recording;
    const busy = new Set(run.operations(state.events[0], state.time).filter((o) => o.end > state.time).map((o) => o.client));
    return servers.length + Math.max(clients.findIndex((_, i) => !busy.has(i)), 0);
  }

  // send does an action to what is selected, with the values that the user has chosen for it.
  function send(action) {
    const { kind, server, peer } = state.selected, values = { kind: action.kind };
    values.server = kind === "client" ? idleClient() : server;
    if (kind === "link") {
      Object.assign(values, direction === "back" ? { server: peer, peer: server } : { peer });
      if (direction !== "both") values.oneWay = true;
    }
    for (const f of action.fields || []) values[f.name] = form.elements[`${action.kind} ${f.name}`].value;
    return play.act(values);
  }

  // A field stands beside the button of its action.
  const field = (action, f) => {
    const name = `${action.kind} ${f.name}`, shared = { name, "aria-label": `${action.label}: ${f.label}`, title: f.label };
    return f.choices && f.choices.length
      ? play.make("select", shared, ...f.choices.map((c) => play.make("option", { value: c.value, selected: c.value === f.value }, c.label)))
      : play.make("input", { ...shared, value: f.value, autocomplete: "off" });
  };
  const button = (a) => play.button(a.label, () => { form.parentElement.open = false; send(a); }, { "data-action": a.kind });

  // possible lists the actions that make sense now: only a server that is down can be restarted.
  const repairs = {
    restart: (s) => !s.up, resume: (s) => s.faults.some((f) => f.pauses), reconnect: (s) => s.up && s.cut, heal: (s) => s.cut,
    "repair-disk": (s) => s.faults.some((f) => f.affects === "disk"),
  };
  const opposite = { resume: "pause", reconnect: "isolate" }; // instead of these
  function possible() {
    const s = state.selected, run = state.runs[0], current = s.kind === "server" && run.state(s.server, state.events[0]);
    const faults = run.faultsAt(state.time), ends = [s.server, s.peer];
    const now = {
      up: !current || current.v.up,
      faults: faults.filter((f) => f.servers.includes(s.server)),
      cut: faults.some((f) => f.links.some((link) => (s.kind === "link" ? link.every((m) => ends.includes(m)) : link.includes(s.server)))),
    };
    const all = actions.filter((a) => a.target === s.kind && (repairs[a.kind] ? repairs[a.kind](now) : now.up || a.kind === "wipe"));
    const cut = new Set(faults.flatMap((f) => f.links.filter((link) => link.includes(s.server)).flat()));
    const instead = new Set(all.filter((a) => a.kind !== "reconnect" || cut.size === run.recording.servers.length).map((a) => opposite[a.kind]));
    return all.filter((a) => !instead.has(a.kind));
  }

  // These have a button of their own; the others are in a menu.
  const usual = new Set(["crash", "restart", "pause", "resume", "isolate", "reconnect", "wipe", "expire", "cut", "heal", "slow", "request"]);

  function build(run) {
    const s = state.selected, box = play.find("#actions");
    const others = run.recording.servers.map((name, i) => [name, i]).filter(([, i]) => i !== s.server);
    if (!run.recording.live) {
      const how = run.recording.play ? ["This is a recording. To change the run, type ", play.make("code", {}, run.recording.play)] : ["This is a recording. Its code can't run in the browser."];
      box.replaceChildren(play.make("p", { class: "note" }, ...how));
      return;
    }
    const all = possible(), first = all.filter((a) => usual.has(a.kind)).map(button);
    form.replaceChildren(...all.filter((a) => !usual.has(a.kind)).map((a) => play.make("div", {}, button(a), ...(a.fields || []).map((f) => field(a, f)))));
    for (const a of all.filter((one) => usual.has(one.kind))) {
      form.append(...(a.fields || []).map((f) => play.make("label", {}, `${a.label}: ${f.label.toLowerCase()}`, field(a, f))));
    }
    if (s.kind === "server") {
      form.append(play.make("div", { class: "links", role: "group", "aria-label": "Links" }, "Link to",
        ...others.map(([name, peer]) => play.button(name, () => {
          direction = "both";
          play.select({ kind: "link", server: s.server, peer });
        }, { "aria-label": `Link to ${name}` }))));
    }
    if (form.children.length) first.push(play.make("details", {}, play.make("summary", {}, "More"), form));
    const parts = [play.make("div", { class: "actions" }, ...first)];
    if (s.kind === "link") {
      const [a, b] = [run.recording.servers[s.server], run.recording.servers[s.peer]];
      const choice = (value, label) => play.button(label, () => { direction = value; built = ""; play.redraw(); }, { "aria-pressed": String(direction === value) });
      parts.unshift(play.make("div", { class: "links", role: "group", "aria-label": "Direction" },
        choice("both", `${a} ↔ ${b}`), choice("there", `${a} → ${b}`), choice("back", `${b} → ${a}`)));
    }
    // The buttons are new, so the focus goes to the one that is like the old one.
    const old = box.contains(document.activeElement) && document.activeElement;
    box.replaceChildren(...parts);
    if (old) (box.querySelector(`[data-action="${old.dataset.action}"]`) || box.querySelector("button")).focus();
  }

  // crashSelected crashes the selected server, or restarts it if it is down.
  play.crashSelected = () => {
    const s = state.selected, now = s.kind === "server" && state.runs[0].state(s.server, state.events[0]);
    if (now && state.runs[0].recording.live) play.act({ kind: now.v.up ? "crash" : "restart", server: s.server });
  };
  play.setActions = (all) => { actions = all; built = ""; play.redraw(); };

  play.draws(() => {
    const run = state.runs[0], key = JSON.stringify([state.selected, run.machines, run.recording.live, direction, possible().map((a) => a.kind)]);
    if (key === built) return;
    built = key;
    build(run);
  });
})();
