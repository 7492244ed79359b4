"use strict";
// The buttons below the picture of a service: the actions that it offers, those of a selected machine, or the
// fields of one action.
(() => {
  const state = play.state, bar = play.find("#service-actions");
  /** @type {{machine?: string, label?: string}} What the user has chosen so far. */
  let chosen = {};
  /** @type {Map<string, string>} The last value of each field. */
  const values = new Map();

  /** @param {typeof chosen} what */
  function choose(what) {
    chosen = what;
    if (what.label) play.pause();
    play.redraw();
  }

  /** @type {(action: ServiceAction, target: string, words: string[]) => Promise<void>} */
  async function act(action, target, words) {
    const [before] = state.runs;
    play.service.followed = "";
    await play.act({ target, do: [action.verb, ...words] });
    if (state.runs[0] === before) return; // the page says what is wrong
    choose({});
    play.playOn();
  }

  /** Returns the form for an action that one or more machines offer. @param {ServiceAction[]} same */
  function form(same) {
    const [action] = same, targets = [...new Set(same.map((a) => a.target))];
    const fields = [...action.fields ?? [], ...(targets.length > 1 ? [{ label: "of", value: targets[0], choices: targets }] : [])];
    /** @type {HTMLInputElement[]} */
    const inputs = fields.map((f) => {
      const key = `${action.label} ${f.label}`, last = values.get(key), input = f.choices
        ? play.make("select", {}, ...f.choices.map((c) => play.make("option", {}, c)))
        : play.make("input", { size: 8, required: true, autocomplete: "off", autocapitalize: "none", spellcheck: "false" });
      input.value = last !== undefined && (f.choices?.includes(last) ?? true) ? last : f.value;
      input.addEventListener("change", () => values.set(key, input.value));
      return input;
    });
    const submit = (/** @type {Event} */ e) => {
      e.preventDefault();
      const words = inputs.map((input) => input.value.trim());
      act(action, targets.length > 1 ? String(words.pop()) : targets[0], words);
    };
    return play.make("form", { class: "actions", submit }, ...fields.map((f, i) => play.make("label", {}, f.label, inputs[i])), play.make("button", { class: "invitation" }, action.label), cancel());
  }
  const cancel = () => play.button("✕", () => choose({}), { class: "quiet", "aria-label": "Cancel" });

  /** @param {ServiceAction[]} offered */
  function buttons(offered) {
    const labels = [...new Set(offered.map((a) => a.label))].map((label) => {
      const same = offered.filter((a) => a.label === label), asks = same[0].fields || same.some((a) => a.target !== same[0].target);
      return play.button(label, () => (asks ? choose({ ...chosen, label }) : act(same[0], same[0].target, [])), { class: same[0].rank === 1 && !chosen.machine && "invitation" });
    });
    return chosen.machine ? [play.make("strong", {}, chosen.machine), ...labels, cancel()] : labels;
  }

  let built = "";
  /** @param {ServiceScene} scene */
  play.service.showActions = ({ action }) => {
    const { live, play: command } = state.runs[0].recording, crashes = (/** @type {ServiceAction} */ a) => a.verb === "crash" && a.rank;
    const introduced = action.filter((a) => play.offers(a.verb) && (!crashes(a) || play.shows("servers")));
    const offered = introduced.filter((a) => (chosen.machine ? a.target === chosen.machine && !crashes(a) : a.rank))
      .sort((a, b) => (chosen.machine ? a.label.localeCompare(b.label) : Number(a.rank) - Number(b.rank)) || a.target.localeCompare(b.target));
    if (!offered.length || !offered.some((a) => a.label === (chosen.label ?? a.label))) chosen = {};
    const key = JSON.stringify([live || command, chosen, offered.map((a) => [a.label, a.target])]);
    if (key === built) return;
    built = key;
    const focused = bar.contains(document.activeElement), same = offered.filter((a) => a.label === chosen.label);
    if (live) play.fill(bar, same.length ? [form(same)] : buttons(offered));
    else bar.replaceChildren(play.make("p", { class: "note" }, "This is a recording.", ...(command ? [" To open it in the live player, run ", play.make("code", {}, command)] : [])));
    if (focused && !bar.contains(document.activeElement)) bar.querySelector("select, input, button")?.focus({ preventScroll: true });
  };
  /** Selects a machine, or nothing if it is selected. @param {string} machine */
  play.service.select = (machine) => choose(chosen.machine === machine ? {} : { machine });
  play.service.selected = () => chosen.machine;
  document.addEventListener("keydown", (e) => { if (e.key === "Escape") { play.service.followed = ""; choose({}); } });
})();
