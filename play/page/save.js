"use strict";
// Saving a run as a schedule, a replay file or a link, and its pictures as SVG or PNG.
(() => {
  const state = play.state;
  const isStepping = () => Boolean(document.querySelector("#step:not([hidden])"));

  const confirm = (text) => (isStepping() ? play.step.say(text) : play.say(text));

  function download(name, blob) {
    play.download(name, blob);
    confirm(`Saved ${name}`);
  }

  // picture returns all pictures of the runs as one SVG, with the title and caption of lecture mode.
  play.picture = () => {
    if (isStepping()) return play.step.picture();
    if (play.service.shown()) return play.service.picture();
    const pen = new play.SvgPen(), runs = state.runs.length, width = 1600, column = width / runs, caption = play.captions();
    const captions = caption.text ? [{ text: caption.text }] : state.runs.map((run, i) => play.captionOf(run, state.events[i], state.time, false, play.isWaiting(i)));
    const heading = play.textBlock(caption.title, width - 48, { fill: play.colour("ink"), size: 30, bold: true });
    const footers = captions.map(({ text, bad }) => play.textBlock(text, width / captions.length - 48, { fill: play.colour(bad ? "bad" : "muted"), size: 20 }));
    const tall = 500, low = runs > 1 ? 260 : 320, top = heading.height + 31;
    const bottom = top + (runs > 1 ? 2 * tall * 0.8 : tall) + low + 10, height = bottom + Math.max(...footers.map((footer) => footer.height)) + 24;
    pen.box(0, 0, width, height, { fill: play.colour("paper") });
    heading.draw(pen, 24, 16);
    state.runs.forEach((run, i) => {
      const event = state.events[i], x = i * column + 16;
      if (runs > 1) pen.text(x + 8, top + 16, play.nameOf(i), { fill: play.colour("ink"), size: 22, bold: true });
      if (runs === 1) {
        pen.move(x, top, () => play.drawCluster(pen, 700, tall, run, event, state.time));
        pen.move(x + 720, top, () => play.drawLogsOf(pen, width - 768, tall, run, event));
      } else {
        pen.move(x, top, () => play.drawCluster(pen, column - 32, tall * 0.8, run, event, state.time));
        pen.move(x, top + tall * 0.8, () => play.drawLogsOf(pen, column - 32, tall * 0.8, run, event));
      }
      pen.move(x, bottom - low, () => play.drawSpaceTime(pen, column - 32, low, run, event, state.time, state.span));
    });
    footers.forEach((footer, i) => footer.draw(pen, i * column + 24, bottom + 14));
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
        confirm("Copied the link");
      } catch { confirm(location.href); }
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
