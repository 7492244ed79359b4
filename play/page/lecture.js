"use strict";
// Lecture mode: the whole screen for the pictures, with large type, a title and a caption. The browser
// remembers both for each run.
(() => {
  const root = document.documentElement, key = () => `caption ${play.address.split(play.state.runs[0].recording.link).base}`;
  const fields = () => [play.find("#lecture-title"), play.find("#lecture-caption")];

  play.captions = () => {
    const [title, caption] = fields().map((f) => f.value);
    return { title: title || `${play.titleOf(play.state.runs[0])} (${play.state.runs.map((_, i) => play.nameOf(i)).join(" and ")})`, text: caption };
  };

  function remember() {
    try { localStorage.setItem(key(), JSON.stringify(fields().map((f) => f.value))); } catch { /* only for this visit */ }
  }
  // recall shows the texts of a run. Those of the run before stay if this one has none, and only other faults.
  let before = "";
  play.recall = () => {
    const [name] = key().split("?");
    let saved = fields().map((f) => (name === before ? f.value : ""));
    before = name;
    try { saved = JSON.parse(localStorage.getItem(key())) || saved; } catch { /* nothing is saved */ }
    fields().forEach((f, i) => { f.value = saved[i]; });
    fields()[0].placeholder = play.captions().title;
  };

  play.lecture = async () => {
    const on = !root.classList.contains("lecture");
    root.classList.toggle("lecture", on);
    play.find("#lecture").ariaPressed = String(on);
    play.type = on ? 1.3 : 1;
    play.redraw();
    try {
      if (on) await root.requestFullscreen(); else if (document.fullscreenElement) await document.exitFullscreen();
    } catch { /* the mode works in a window too */ }
  };

  play.addLecture = () => {
    play.find("#leave").addEventListener("click", play.lecture);
    for (const f of fields()) f.addEventListener("input", remember);
    document.addEventListener("fullscreenchange", () => {
      if (!document.fullscreenElement && root.classList.contains("lecture")) play.lecture();
    });
  };
})();
