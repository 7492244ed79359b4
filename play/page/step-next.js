"use strict";
// The sensible next steps in step mode, which the page offers as buttons. A view is trace.View.

/**
 * @typedef {object} NextStep
 * @property {string} do its command
 * @property {string} label
 * @property {boolean} [natural] it would happen by itself, so Play takes it
 */
(() => {
  /** @typedef {{name: string, up: boolean, cut: boolean, role: string, term: number, entries: {term: string}[]}} StepServer */
  /** @typedef {{server: number, kind: string, label: string, do: string}} StepAction */
  /** @typedef {{servers: StepServer[], messages: {do: string}[], timers: StepAction[], actions: StepAction[], chosen?: object[]}} StepView */

  /** @param {StepServer} s */
  const lastTerm = (s) => parseFloat(s.entries.at(-1)?.term ?? "") || 0;

  /**
   * Returns the timeout of the server with the best chance to win, or else any timer.
   * @param {StepView} view
   * @returns {NextStep[]}
   */
  function election({ servers, timers, chosen }) {
    const timeouts = timers.filter((t) => t.do.startsWith("timeout ") && !servers[t.server].cut);
    timeouts.sort((a, b) => lastTerm(servers[b.server]) - lastTerm(servers[a.server]) || servers[b.server].entries.length - servers[a.server].entries.length);
    const [best] = timeouts, [any] = timers;
    if (best) return [{ do: best.do, label: `Let ${servers[best.server].name} ${chosen ? "try again" : "start an election"}`, natural: true }];
    return any ? [{ do: any.do, label: `Expire the ${any.label} on ${servers[any.server].name}` }] : [];
  }

  /**
   * Returns what a user can do with a leader.
   * @param {StepView} view
   * @param {number} leader
   * @returns {NextStep[]}
   */
  function withLeader({ timers, actions }, leader) {
    const labels = { request: "Send a request", heartbeat: "Send a heartbeat", stop: "Crash the leader" };
    return Object.entries(labels).flatMap(([command, label]) =>
      [...timers, ...actions].filter((a) => a.do === `${command} server=${leader + 1}`).map((a) => ({ do: a.do, label })));
  }

  /** Returns the steps to offer, the most likely one first. @type {(view: StepView) => NextStep[]} */
  play.nextSteps = (view) => {
    const { servers, messages, actions } = view;
    if (messages.length) return [{ do: messages[0].do, label: "Deliver the next message", natural: true }];
    const leaders = servers.filter((s) => s.up && !s.cut && s.role === "leader").sort((a, b) => b.term - a.term);
    const restarts = actions.filter((a) => a.kind === "start").map((a) => ({ do: a.do, label: `Restart ${servers[a.server].name}` }));
    return [...(leaders.length ? withLeader(view, servers.indexOf(leaders[0])) : election(view)), ...restarts.slice(0, 1)];
  };
})();
