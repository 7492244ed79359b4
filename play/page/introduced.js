"use strict";
// What a lesson has introduced so far. Beside a lesson, pictures, keys and buttons show only that.
// Elsewhere, they show everything.
//
// A lesson can name these parts:
//
//   roles       leader, follower and candidate
//   logs        the log of each server
//   heartbeats  and the answers to them
//   terms       with votes and promises
//   timers      the ring of the election timer
//   progress    matchIndex and nextIndex
//   key         the names of the message types; without it, messages have plain words beside them
//   servers     those below the picture of a queue
//   follow      the button that follows a message of a queue
//   state       what each state machine holds; only lessons show it
//   diagram     the space-time diagram in the place of the cluster; only lessons do this
//   syncs       a square in the diagram where a disk has written; only lessons show it

/**
 * @typedef {object} Introduced
 * @property {string[]} [shows] the parts
 * @property {string[]} [buttons] kinds of actions, and verbs of a service
 * @property {number} [since] the time at which the lesson's run begins
 */
(() => {
  /** @type {Introduced} */
  play.introduced = {};

  /** @param {Introduced} introduced */
  play.introduce = (introduced) => {
    play.introduced = introduced;
    const { classList } = document.documentElement;
    classList.toggle("diagram", play.adds("diagram"));
    classList.toggle("no-servers", !play.shows("servers"));
    classList.toggle("no-follow", !play.shows("follow"));
    play.redraw();
  };

  /** Reports whether a usual part is shown. @param {string} part */
  play.shows = (part) => play.introduced.shows?.includes(part) ?? true;
  /** Reports whether a lesson has asked for a part that is usually absent. @param {string} part */
  play.adds = (part) => play.introduced.shows?.includes(part) ?? false;
  /** @param {string} kind */
  play.offers = (kind) => play.introduced.buttons?.includes(kind) ?? true;

  /**
   * Returns a server without what has not been introduced.
   * @type {(server: SceneServer, state: string | undefined) => SceneServer}
   */
  play.simplify = (server, state) => {
    if (!play.introduced.shows) return server;
    const simple = { ...server };
    if (!play.shows("roles") && server.up) simple.role = "";
    if (!play.shows("timers")) simple.timer = 0;
    if (!play.shows("terms")) {
      simple.term = "";
      simple.summary = "";
      simple.entry = (index) => {
        const entry = server.entry(index);
        return entry && { term: "", text: entry.text, hiddenTerm: entry.term };
      };
    }
    if (play.adds("state")) simple.summary = state ?? "";
    return simple;
  };

  /** Reports whether the message of an event is shown. @param {{h?: boolean}} event */
  play.showsMessage = (event) => !event.h || play.shows("heartbeats");

  /** Returns plain words for the message of an event, such as "request x←1". @param {{s?: string, n: string}} event */
  play.plainWords = (event) => (event.s ?? event.n).replace(/^(the|an?) /, "");
})();
