"use strict";
// A page with recordings inside needs no engine. Each is a script element of class "recording" with
// {runs: [{recording, details}]}, as JSON or as gzip in base64. If there are several, their data-name
// is in the menu and in the address.
(() => {
  async function read(script) {
    if (script.type === "application/json") return JSON.parse(script.textContent);
    const bytes = Uint8Array.from(atob(script.textContent.trim()), (c) => c.charCodeAt(0));
    return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).json();
  }

  /**
   * Moves the report's link to the results page. The link is relative to the report's real directory, which is
   * not as deep as a path through the symbolic link "latest".
   * @param {Element} link
   */
  function linkToResults(link) {
    const root = location.pathname.match(/^.*\/_artifacts\//);
    if (root) link.setAttribute("href", `${root[0]}index.html`);
    link.parentElement?.remove();
    return link;
  }

  // openRecordings shows the recording that the address names, or the first one. It reports whether
  // there are any.
  play.openRecordings = async () => {
    const scripts = [...document.querySelectorAll("script.recording")], titles = scripts.map((s) => s.dataset.name || "");
    if (!scripts.length) return false;
    const names = titles.map((t) => t.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "-")); // in the address
    const opened = new Map(), menu = play.find("#scenario"), shown = play.make("small");
    play.find("header h1").after(shown);
    document.body.classList.add("recorded");
    document.body.classList.toggle("single", scripts.length === 1 || !titles[0]); // a report links to its second recording
    menu.append(...names.map((name, i) => play.make("option", { value: name }, titles[i])));
    menu.addEventListener("change", () => { location.hash = menu.value; });

    play.open = (link) => play.busy(async () => {
      const { base, at, path: name } = play.address.split(link), i = Math.max(names.indexOf(base), 0);
      if (!opened.has(i)) opened.set(i, (await read(scripts[i])).runs.map((r) => Object.assign(new play.Run(r.recording, r.details), { cause: r.cause, recordedPath: r.path })));
      const runs = opened.get(i), { at: time, event } = runs[0].recording.position;
      play.state.name = names[i];
      const number = (n) => n.toLocaleString("en"), parts = runs.filter((r) => r.first > 0 || r.last < r.recording.events);
      play.setText(shown, parts.map((r) => `${runs.length > 1 ? `${r.recording.family}: ` : ""}events ${number(r.first + 1)} to ${number(r.last)} of ${number(r.recording.events)}`).join("; "));
      const path = await play.path.find(runs[0], name), isAtViolation = runs[0].recording.violations.some((v) => v.at === time);
      const usual = runs.length > 1 || isAtViolation ? `${time / 1e6}ms` : event ? `event:${event}` : "";
      await play.show(runs, at || (path ? "" : usual), path);
      if (path) scrollTo(0, 0); // its link is in the report
      menu.value = names[i];
    });
    const report = play.find("#report");
    if (report) play.find(".tools").prepend(play.button("Report", () => report.scrollIntoView(), { id: "read", title: "Verdict, history, plots and configuration" }));
    const results = play.find("#report #results");
    if (results) play.find("header h1").after(linkToResults(results));
    await play.open(play.address.current());
    return true;
  };
})();
