"use strict";
// Tells the user that the page has lost its web server, and waits for the server to return. Other scripts can
// listen for the event "connection", whose detail reports whether the page is connected.
(() => {
  const probeInterval = 500; // milliseconds

  /** @type {Promise<void> | undefined} */
  let waiting;

  /** @type {(isReachable: () => Promise<boolean>, message: string) => Promise<void>} */
  async function wait(isReachable, message) {
    const probe = () => isReachable().catch(() => false);
    if (await probe()) return;
    const notice = play.make("p", { id: "connection", role: "alert" }, message);
    document.body.append(notice);
    dispatchEvent(new CustomEvent("connection", { detail: false }));
    do {
      await new Promise((done) => setTimeout(done, probeInterval));
    } while (!await probe());
    notice.remove();
    dispatchEvent(new CustomEvent("connection", { detail: true }));
  }

  /**
   * Resolves when the server is reachable, and shows the message until then. Concurrent callers share one wait.
   * @type {typeof wait}
   */
  play.reconnect = (isReachable, message) => {
    waiting ??= wait(isReachable, message).finally(() => { waiting = undefined; });
    return waiting;
  };
})();
