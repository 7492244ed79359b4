"use strict";
// Connects the page with the engine, which is compiled to WebAssembly and runs in a worker. Before
// this text are the constants WORKER, the script of the worker, and KNOWN, the answers to the first calls.
(() => {
  const folder = document.currentScript.src.replace(/[^/]*$/, "");
  let running = null;

  /**
   * Loads the compiled engine, and reports whether it has succeeded. If the site's web server is unreachable,
   * download waits for it.
   * @returns {Promise<boolean>}
   */
  async function download() {
    const src = `${folder}engine-program.js`;
    const attempt = () => new Promise((done) => document.head.append(play.make("script", { src, load: () => done(true), error: () => done(false) })));
    const isReachable = () => fetch(src, { method: "HEAD", cache: "no-store" }).then(() => true);
    for (let attempts = 0; attempts < 3; attempts++) {
      if (await attempt()) return true;
      if (location.protocol === "file:") break;
      await play.reconnect(isReachable, "The connection to the web server is lost. This page will continue when the server is reachable again.");
    }
    return false;
  }

  // load starts the engine and returns its function for calls.
  async function load() {
    if (!play.compiled && !await download()) {
      running = null; // the next call tries again
      throw new Error("The file engine-program.js could not be loaded.");
    }
    const { support, program } = play.compiled;
    const worker = new Worker(URL.createObjectURL(new Blob([support, "\n", WORKER], { type: "text/javascript" })));
    const calls = new Map();
    let last = 0;
    const fail = (text) => {
      running = null; // the next call starts it again
      for (const call of calls.values()) call.reject(new Error(text));
    };
    await new Promise((resolve, reject) => {
      worker.onerror = (e) => { fail(e.message); reject(new Error(e.message)); };
      worker.onmessage = ({ data }) => {
        if (data.ready) return resolve();
        if (data.failed) { fail(data.failed); return reject(new Error(data.failed)); }
        const call = calls.get(data.id);
        calls.delete(data.id);
        if (data.error === undefined) call.resolve(JSON.parse(data.result));
        else call.reject(new Error(data.error));
      };
      worker.postMessage({ program });
    });
    return (method, args) => new Promise((resolve, reject) => {
      calls.set(++last, { resolve, reject });
      worker.postMessage({ id: last, name: method, input: JSON.stringify(args ?? {}) });
    });
  }
  const start = () => (running ??= load());

  play.connect(async (name, args) => {
    const known = KNOWN[`${name} ${JSON.stringify(args ?? {})}`];
    return known ? structuredClone(known) : (await start())(name, args);
  });
  start().catch((error) => play.complain(error.message));
})();
