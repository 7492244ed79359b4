"use strict";
// Saving a run as a schedule, a replay file or a link, and its pictures as SVG or PNG.
(() => {
  const state = play.state;
  const isStepping = () => Boolean(document.querySelector("#step:not([hidden])"));

  function download(name, blob) {
    play.download(name, blob);
    play.say(`Saved ${name}`);
  }

  // picture returns all pictures of the runs as one SVG, with the title and caption of lecture mode.
  play.picture = () => {
    if (isStepping()) return play.step.picture();
    if (play.service.shown()) return play.service.picture();
    const pen = new play.SvgPen(), runs = state.runs.length, width = 1600, column = width / runs, caption = play.captions();
    const tall = 500, low = runs > 1 ? 260 : 320, top = 70, height = top + (runs > 1 ? 2 * tall * 0.8 : tall) + low + 60;
    pen.box(0, 0, width, height, { fill: play.colour("paper") });
    pen.text(24, 46, caption.title, { fill: play.colour("ink"), size: 30, bold: true });
    state.runs.forEach((run, i) => {
      const event = state.events[i], x = i * column + 16;
      if (runs > 1) pen.text(x + 8, top + 16, run.recording.family, { fill: play.colour("ink"), size: 22, bold: true });
      if (runs === 1) {
        pen.move(x, top, () => play.drawCluster(pen, 700, tall, run, event, state.time));
        pen.move(x + 720, top, () => play.drawLogsOf(pen, width - 768, tall, run, event));
      } else {
        pen.move(x, top, () => play.drawCluster(pen, column - 32, tall * 0.8, run, event, state.time));
        pen.move(x, top + tall * 0.8, () => play.drawLogsOf(pen, column - 32, tall * 0.8, run, event));
      }
      pen.move(x, height - low - 50, () => play.drawSpaceTime(pen, column - 32, low, run, event, state.time, state.span));
    });
    pen.text(24, height - 16, caption.text || play.describeCursor(), { fill: play.colour("muted"), size: 20, max: width - 48 });
    return { text: pen.finish(width, height), width, height };
  };

  const runName = () => state.runs.map((r) => [r.recording.scenario, r.recording.protocol, r.recording.seed].join("-")).join("-vs-") || "run";
  const name = () => (isStepping() ? play.step.pictureName() : runName());
  const saves = {
    svg: async () => download(`${name()}.svg`, await play.imageFile(play.picture(), "svg")),
    png: async () => download(`${name()}.png`, await play.imageFile(play.picture(), "png")),
    async link() {
      if (!isStepping()) play.keepAddress();
      try {
        await navigator.clipboard.writeText(location.href);
        play.say("Copied the link");
      } catch { play.say(location.href); }
    },
    schedule: () => file("schedule"),
    replay: () => file("replay"),
  };
  async function file(as) {
    const saved = await play.call("save", { link: play.address.split(state.runs[0].recording.link).base, as });
    download(saved.name, new Blob([saved.text], { type: "application/json" }));
    if (saved.command) play.say(`Saved ${saved.name}. Move it to your working directory, and run: ${saved.command}`);
  }

  play.addSaves = () => {
    for (const button of document.querySelectorAll("[data-save]")) {
      button.addEventListener("click", () => {
        play.find("#save").open = false;
        play.busy(saves[button.dataset.save]);
      });
    }
  };
})();
