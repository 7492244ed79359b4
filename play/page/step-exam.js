"use strict";
// The dialog in which a student types an exam question, starting from an example.

/** @typedef {{protocol: string, name: string, about: string, text: string}} TraceExample see trace.Example */
(() => {
  /** @type {Record<string, string>} */
  const help = {
    raft: "Each log command describes one server: its term, its vote and the terms of its entries. Omit anything that your question does not specify.",
    paxos: "Each log command describes one server: its promised ballot, and the ballot and value in each slot. Omit anything that your question does not specify.",
  };

  /** Returns the commands of a trace file, without results and comments. @param {string} text */
  const commandsOf = (text) => text.replace(/^----\n(.+\n)*/gm, "").split("\n").filter((line) => line && !line.startsWith("#")).join("\n");

  /**
   * Returns the dialog, and a function that opens it with a protocol and, if there is one, the current question.
   * @param {() => TraceExample[]} examples
   * @param {(text: string, protocol: string) => Promise<unknown>} answer
   */
  play.examDialog = (examples, answer) => {
    const questions = () => examples().filter((e) => e.name.startsWith("exam-"));
    const text = play.make("textarea", { rows: 9, "aria-label": "Question", spellcheck: "false", autocapitalize: "off", wrap: "off" });
    const about = play.make("p", { class: "note" }), problem = play.make("p", { class: "bad", role: "alert" });
    let protocol = "";

    /** @type {(chosen: string, commands: string) => void} */
    function show(chosen, commands) {
      protocol = chosen;
      text.value = commands;
      problem.textContent = "";
      play.setText(about, help[protocol] ?? "");
    }
    const menu = play.make("select", { "aria-label": "Example question", change() {
      const example = questions().find((e) => e.name === menu.value);
      if (example) show(example.protocol, commandsOf(example.text));
    } });
    const submit = () => answer(text.value, protocol).then(() => dialog.close()).catch((e) => { problem.textContent = e.message; });
    const dialog = play.make("dialog", { "aria-label": "Enter an exam question", class: "step-exam" },
      play.make("h2", {}, "Enter an exam question"), menu, text, about, problem,
      play.make("div", { class: "actions" }, play.button("Answer", submit, { class: "invitation" }), play.button("Cancel", () => dialog.close()),
        play.make("a", { href: "docs/teaching/traces.html#questions", target: "_blank" }, "Supported questions")));

    /** @type {(current: string, question: string) => void} */
    function open(current, question) {
      const first = questions().find((e) => e.name === `exam-${current}`) ?? questions()[0];
      const title = (/** @type {TraceExample} */ e) => `${e.protocol === "raft" ? "Raft" : "Paxos"}: ${e.text.split("\n")[0].replace(/^.*?: /, "")}`;
      menu.replaceChildren(play.make("option", { value: "" }, "Start from an example"), ...questions().map((e) => play.make("option", { value: e.name }, title(e))));
      menu.value = question ? "" : first.name;
      show(question ? current : first.protocol, question || commandsOf(first.text));
      dialog.showModal();
    }
    return { dialog, open };
  };
})();
