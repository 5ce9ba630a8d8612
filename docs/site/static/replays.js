// Draws the snapshots of widgets in the lessons, and plays their recorded runs, each when it comes into view.

async function playRun(element, run) {
  const { startReplay } = await import("./replay.min.js");
  element.replaceChildren();
  startReplay(element, run);
}

let snapshotCount = 0;

// The widget receives the stored update in place of a kernel's response. site.css hides its controls.
async function drawSnapshot(element, { update, ...traits }) {
  const { default: dashboard } = await import("./dashboard.min.js");
  const listeners = [];
  const deliver = (message) => setTimeout(() => listeners.forEach((listener) => listener(message)));
  traits._uid = `snapshot-${++snapshotCount}`;
  const model = {
    get: (name) => traits[name],
    on: (name, listener) => name === "msg:custom" && listeners.push(listener),
    off() {},
    send(request) {
      if (request.do === "open") deliver({ ...structuredClone(update), paused: true });
    },
  };
  const view = Object.assign(document.createElement("div"), { inert: true });
  element.replaceChildren(view);
  dashboard.render({ model, el: view });
}

const observer = new IntersectionObserver((entries) => {
  for (const { target } of entries.filter((entry) => entry.isIntersecting)) {
    observer.unobserve(target);
    const data = JSON.parse(target.querySelector("script").textContent);
    (target.matches(".gk-run") ? playRun : drawSnapshot)(target, data);
  }
});
for (const element of document.querySelectorAll(".gk-run, .gk-snapshot")) observer.observe(element);
