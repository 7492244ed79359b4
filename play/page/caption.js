"use strict";
// Shows the caption of each run. During playback, a caption stays long enough to be read.
(() => {
  const state = play.state;
  const minReadingTime = 1200; // milliseconds

  /**
   * Returns the element that shows a run's caption. The caption of a single run is the page's status line.
   * @type {(index: number) => HTMLElement}
   */
  play.captionLine = (index) => (state.runs.length > 1 ? document.querySelectorAll(".run-caption")[index] : play.find("#said"));

  play.Caption = class {
    /** @param {number} index of the run */
    constructor(index) {
      this.index = index;
      this.root = play.make("p", { class: "sentence run-caption", role: "status" });
      this.look = "";
      this.link = "";
      this.changedAt = -Infinity;
    }

    draw() {
      if (play.service.shown()) { // it has separate captions
        this.look = "";
        return;
      }
      const { playing, time } = state, run = state.runs[this.index], event = state.events[this.index], { link, violations } = run.recording;
      const shownTime = playing ? play.isQuiet(run) && Math.round(time / 2e6) : time;
      const isWaiting = play.isWaiting(this.index);
      const look = [play.introduced.shows, state.events, link, violations.length, playing, shownTime, isWaiting].join();
      const isBeingRead = playing && link === this.link && performance.now() - this.changedAt < minReadingTime;
      if (look === this.look || isBeingRead || play.gliding()) return;
      this.look = look;
      this.link = link;

      const line = play.captionLine(this.index), { text, bad } = play.captionOf(run, event, time, playing, isWaiting);
      if (line.textContent !== text) this.changedAt = playing ? performance.now() : -Infinity;
      if (state.runs.length > 1) play.say(""); // a message such as "Copied the link" lasts until the cursor moves
      play.say(text, bad, line);
      line.classList.toggle("waiting", isWaiting && !bad);
      if (!playing) line.title = run.describe(event);
    }
  };
})();
