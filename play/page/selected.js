"use strict";
// The state of the selected server, or the last operations of the clients.
(() => {
  const state = play.state;

  // facts splits a server's description into names and values: "follower term=1 vote=3" or
  // "follower of 2, promised 1.5, chosen 7". What has no such form is its state. The protocol's legend
  // has titles for the names.
  const facts = play.facts = ({ t: text, v: { role } }, { fields }) => {
    const pairs = [], rest = [];
    for (const part of text.split(", ")) {
      const named = [...part.matchAll(/([\w()-]+)=("[^"]*"|\[[^\]]*\]|\S+)/g)], single = /^([a-z ]+) (\[.*\]|[\d.]+)$/i.exec(part);
      if (named.length) pairs.push(...named);
      else if (single) pairs.push(single);
      else if (!part.startsWith(role)) rest.push(part);
    }
    const list = pairs.filter(([, name]) => name !== role).map(([, name, value]) => {
      const { title, server } = (fields || []).find((f) => f.name === name) || { title: name };
      return [title, server ? (value === "0" ? "none" : `S${value}`) : value];
    });
    if (rest.length || !list.length) list.push(["state", rest.join(", ") || text]);
    return list;
  };

  const titles = {
    server: (run, s) => run.recording.servers[s.server],
    link: (run, s) => `Link ${run.recording.servers[s.server]} – ${run.recording.servers[s.peer]}`,
    client: () => "Clients",
    message: (run, s) => `From ${run.name(s.from)} to ${run.name(s.to)}`,
    none: () => "",
  };

  // operations lists the last operations of the clients before the cursor.
  function operations(run, i) {
    return run.operations(state.events[i], state.time).slice(-8).reverse().map((o) => {
      const result = o.end > state.time ? "waiting" : o.outcome === "ok" ? o.reply || "ok" : o.outcome;
      return [`${run.recording.clients[o.client] || "client"}: ${o.text}`, result];
    });
  }

  const table = (list) => play.make("dl", {}, ...list.map(([name, value]) =>
    play.make("div", { class: name.length + value.length > 18 ? "wide" : "" }, play.make("dt", {}, name), play.make("dd", { title: value }, value))));

  let shown = "";
  play.draws(() => {
    const index = state.selected.run ?? 0, run = state.runs[index], count = run.recording.servers.length;
    const s = state.selected = play.selectedIn(index);
    const current = s.kind === "server" ? state.runs.map((r, i) => play.selectedIn(i) === s && r.state(s.server, state.events[i])) : [];
    const requests = s.kind === "client" ? state.runs.map(operations) : [];
    const now = JSON.stringify([s, count, run.recording.live, current.map((c) => c && [c.t, c.q, c.v]), requests]);
    if (now === shown) return;
    shown = now;
    play.find("#selected").dataset.kind = s.kind;
    play.find("#hint").hidden = s.kind !== "none" || !run.recording.live;
    play.setText(play.find("#selected-title"), titles[s.kind](run, s));
    const roles = current.map((c) => (c ? [c.v.role, c.v.term].filter(Boolean).join(", ") : "")), pair = state.runs.length > 1;
    play.setText(play.find("#selected-role"), pair ? "" : roles[0] || "");
    const rows = [];
    current.forEach((c, i) => {
      if (!c) return;
      if (pair) rows.push(play.make("h3", {}, `${play.nameOf(i)}: ${roles[i]}`));
      if (!c.v.up) return;
      const list = facts(c, state.runs[i].recording.legend);
      if (c.q) list.push(["state machine", c.q]);
      rows.push(table(list));
    });
    requests.forEach((list, i) => rows.push(pair ? play.make("h3", {}, play.nameOf(i)) : "", table(list)));
    play.find("#facts").replaceChildren(...rows);
  });
})();
