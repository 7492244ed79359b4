// Runs the engine in a worker. The first message has the program, as gzip in base64, the others are calls.
self.ready = () => postMessage({ ready: true });
self.onmessage = async ({ data }) => {
  if (!data.program) {
    try {
      postMessage({ id: data.id, ...answer(data.name, data.input) });
    } catch (error) { // the program has crashed, and the page starts another one
      postMessage({ failed: `The engine has crashed: ${error.message}` });
    }
    return;
  }
  try {
    const text = atob(data.program), packed = new Uint8Array(text.length), go = new Go();
    for (let i = 0; i < text.length; i++) packed[i] = text.charCodeAt(i);
    const program = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
    const { instance } = await WebAssembly.instantiateStreaming(new Response(program, { headers: { "Content-Type": "application/wasm" } }), go.importObject);
    await go.run(instance);
    postMessage({ failed: "The engine has stopped." });
  } catch (error) {
    postMessage({ failed: String(error) });
  }
};
