"use strict";
// Connects the page to the engine in the command that serves it. A call contains everything that the engine needs,
// so if the command stops, the call waits and is sent again to the next command on the same port.
(() => {
  const script = /** @type {HTMLScriptElement} */ (document.currentScript).src;
  const port = new URL(script).port || "80";
  const lost = "The connection to Quorumlab is lost. Start the command again, and this page will continue. " +
    `If the command prints a different address, run it with --port ${port}.`;
  // A call that crashes the engine also loses its connection, and would do so on every attempt.
  const maxAttempts = 3;

  /** Returns the hash of the command's source code, or null if another program has responded. @param {Response} response */
  const buildOf = (response) => response.headers.get("Quorumlab-Build");
  const isReachable = async () => buildOf(await fetch(script, { method: "HEAD", cache: "no-store" })) !== null;

  /**
   * Returns the response to a call, or undefined if the connection is lost.
   * @type {(name: string, values: object) => Promise<{response: Response, text: string} | undefined>}
   */
  async function send(name, values) {
    try {
      const response = await fetch(new URL(`call/${name}`, script), { method: "POST", body: JSON.stringify(values) });
      return { response, text: await response.text() };
    } catch {
      return undefined;
    }
  }

  play.connect(async (/** @type {string} */ name, /** @type {object} */ values) => {
    for (let attempt = 1; attempt <= maxAttempts; attempt++) {
      const { response, text = "" } = await send(name, values) ?? {};
      if (!response || buildOf(response) === null) {
        await play.reconnect(isReachable, lost);
        continue;
      }
      if (buildOf(response) !== play.build) {
        // The code has changed, so the same link may now produce a different run. The page must not mix the two.
        location.reload();
        await new Promise(() => {});
      }
      if (!response.ok) throw new Error(text.trim());
      return JSON.parse(text);
    }
    throw new Error("Quorumlab closed the connection without responding. The command's output may explain why.");
  });
})();
