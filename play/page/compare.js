"use strict";
// Comparing two runs with one cursor: the menu offers the other protocols, and the runs that were on
// the screen before.
(() => {
  const state = play.state;

  const describe = ({ recording: r }) => {
    const own = r.faults.filter((f) => f.own).map((f) => `${f.label} at ${play.short(f.start)}`);
    return `${r.family}, seed ${r.seed}${own.length ? `: ${own.join(", ")}` : ""}`;
  };
  const show = (runs) => play.busy(() => play.replace(runs, `${state.time / 1e6}ms`));

  /**
   * Tells the user about any settings and faults that did not carry over to another protocol.
   * @type {(family: string, omitted: string[]) => void}
   */
  play.reportOmitted = (family, omitted) => {
    if (omitted.length) play.complain(`The ${family} run has no equivalent of ${new Intl.ListFormat("en-GB").format(omitted)}.`);
  };

  /**
   * besideProtocol returns the menu's entry that shows a run beside another protocol with the same settings
   * and faults. The run is made again if it has terms=own.
   * @param {{recording: {link: string}}} run
   * @param {{name: string, family: string}} other
   * @param {boolean} hasTerms whether the scenario has the setting "terms"
   */
  function besideProtocol(run, other, hasTerms) {
    const { base } = play.address.split(run.recording.link);
    const settings = base.match(/[?&]set=([^&]*)/)?.[1].split(";") ?? [];
    const shared = settings.filter((setting) => setting !== "terms=own");
    const again = shared.length < settings.length;
    const link = base.replace(/&set=[^&]*/, () => (shared.length ? `&set=${shared.join(";")}` : ""));
    const open = async () => {
      const counterpart = await play.call("counterpart", { link, protocol: other.name });
      await show([again ? await play.load(link) : run, await play.load(counterpart.link)]);
      play.reportOmitted(other.family, counterpart.omitted);
    };
    return [again ? `${other.family} (rerun both${hasTerms ? " with a matched configuration" : ""})` : other.family, () => play.busy(open)];
  }

  function choices() {
    const [run, other] = state.runs, { scenario, protocol } = run.recording;
    if (other) return [[`Only ${describe(run)}`, () => show([run])], [`Only ${describe(other)}`, () => show([other])]];
    const runs = play.recent().filter((r) => r !== run)
      .map((r) => [`Earlier run: ${describe(r)}${r.recording.scenario === scenario ? "" : ` (${r.recording.scenario})`}`, () => show([run, r])]);
    const known = play.catalogue.scenarios.find((s) => s.name === scenario);
    const protocols = play.catalogue.protocols.filter((p) => p.name !== protocol && known.protocols.includes(p.name))
      .map((p) => besideProtocol(run, p, known.hasTerms));
    return [...protocols, ...runs];
  }

  play.addCompare = () => {
    const menu = play.find("#compare");
    menu.addEventListener("toggle", () => {
      if (!menu.open) return;
      play.fill(menu.querySelector(".menu"), choices().map(([label, does]) => play.button(label, () => { menu.open = false; does(); })));
    });
  };
})();
