// The live group on the first page: a worker simulates it, and the dashboard of the notebooks draws it.

const box = document.querySelector(".try-it");
if (box) {
  const bar = document.createElement("progress");
  const text = document.createElement("p");
  text.append("Loading Python to run this cluster in your browser ", bar);
  box.append(text);
  const worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });
  const listeners = [];
  worker.onerror = () => (text.textContent = "The live cluster could not be loaded, so this is a screenshot.");
  worker.onmessage = async ({ data }) => {
    if (data.progress) bar.value = data.progress;
    else if (data.message) for (const listener of listeners) listener(JSON.parse(data.message));
    else {
      const traits = JSON.parse(data.traits);
      const model = {
        get: (name) => traits[name],
        on: (name, listener) => name === "msg:custom" && listeners.push(listener),
        off() {},
        send: (content) => worker.postMessage(JSON.stringify(content)),
      };
      const { default: dashboard } = await import("./dashboard.min.js");
      const view = document.createElement("div");
      text.textContent = "This cluster runs in your browser. Click a peer to kill it.";
      box.replaceChildren(text, view);
      dashboard.render({ model, el: view });
    }
  };
}
