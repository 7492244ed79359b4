"use strict";
// Keys work everywhere on the page, without clicking first. Text fields and open menus keep theirs.
(() => {
  const pause = (does) => () => { play.pause(); does(); };
  const kinds = { e: "election", v: "vote", c: "commit", x: "crash", t: "timeout", b: "violation" };
  const server = (i) => () => {
    const run = play.state.runs.findIndex((r) => i < r.recording.servers.length);
    if (run >= 0) play.select({ kind: "server", run, server: i });
  };
  const move = (e, by) => (play.embedded || play.service.shown() ? play.stepBy(by) : pause(() => play.advance(e.shiftKey ? 10 * by : by))());

  // Each line: keys, what the help says, and what they do.
  const table = [
    [["Space"], "Play or pause", play.toggle],
    [["→", "ArrowRight"], "Next event; with Shift, 10 events", (e) => move(e, 1)],
    [["←", "ArrowLeft"], "Previous event; with Shift, 10 events", (e) => move(e, -1)],
    [["]"], "Next step", () => play.stepBy(1)],
    [["["], "Previous step", () => play.stepBy(-1)],
    [["n"], "Next event of interest", pause(() => play.jump(1, play.find("#kind").value))],
    [["p"], "Previous event of interest", pause(() => play.jump(-1, play.find("#kind").value))],
    [Object.keys(kinds), `Next ${Object.values(kinds).join(", ")}; with Shift, the previous one`, (e) => pause(() => play.jump(e.shiftKey ? -1 : 1, kinds[e.key.toLowerCase()]))()],
    [["Home"], "Start of the run", pause(() => play.seek(-1))],
    [["End"], "End of the run", pause(() => play.seek(Infinity))],
    [["<", ","], "Slower", () => play.faster(-1)],
    [[">", "."], "Faster", () => play.faster(1)],
    [["+", "="], "Zoom in", () => play.zoom(0.5)],
    [["-"], "Zoom out", () => play.zoom(2)],
    [["1", "2", "3", "4", "5", "6", "7", "8", "9"], "Select a server", (e) => server(Number(e.key) - 1)()],
    [["m"], "Select the next message; with Shift, the previous one", (e) => play.pickNextMessage(e.shiftKey ? -1 : 1)],
    [["Delete", "Backspace"], "Drop the selected message", () => play.loseSelected()],
    [["Esc", "Escape"], "Clear the selection", () => play.select({ kind: "none" })],
    [["k"], "Crash or restart the selected server", () => play.crashSelected()],
    [["u"], "Undo the last change", () => play.find("#undo").click()],
    [["r"], "Redo", () => play.find("#redo").click()],
    [["a"], "All tools", () => play.toggleTools()],
    [["l"], "Lecture mode", () => play.lecture()],
    [["d"], "Toggle dark mode", () => play.switchTheme()],
    [["?"], "Show keyboard shortcuts", () => play.showKeys()],
  ];
  const does = new Map(table.flatMap(([keys, , action]) => keys.map((k) => [k === "Space" ? " " : k, action])));

  document.addEventListener("keydown", (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || !play.state.runs.length || !play.find("#step").hidden) return;
    const at = e.target;
    if (at.matches("input:not([type=range]),textarea,select") || document.querySelector("dialog[open]")) return;
    if (e.key === " " && at.matches("button:focus-visible,summary:focus-visible")) return; // Space presses it
    const action = does.get(e.key) || does.get(e.key.toLowerCase());
    if (!action) return;
    e.preventDefault();
    if (at.matches("button,summary")) at.blur(); // it was clicked, and Space would press it again
    action(e);
  });

  // showKeys opens the list of the current mode's shortcuts.
  play.showKeys = () => {
    const shown = (play.find("#step").hidden ? table : play.step.keys).map(([keys, text]) => {
      const some = keys[0] === "e" ? keys : keys[0] === "1" ? ["1", "… 9"] : [keys[0]];
      return play.make("div", {}, play.make("dt", {}, ...some.map((k) => play.make("kbd", {}, k))), play.make("dd", {}, text));
    });
    play.find("#keys dl").replaceChildren(...shown);
    play.find("#keys").showModal();
  };
})();
