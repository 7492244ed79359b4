"use strict";
// Connects the page with the engine, which is compiled to WebAssembly and runs in a worker. Before
// this text are the constants WORKER, the script of the worker, and KNOWN, the answers to the first calls.
(() => {
  const folder = document.currentScript.src.replace(/[^/]*$/, "");
  let running = null;

  // load starts the engine and returns its function for calls.
  async function load() {
    if (!play.compiled) {
      await new Promise((loaded, failed) => {
        const script = document.createElement("script");
        script.src = `${folder}engine-program.js`;
        script.onload = loaded;
        script.onerror = () => {
          running = null; // the next call tries again
          failed(new Error("The file engine-program.js could not be loaded."));
        };
        document.head.append(script);
      });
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
