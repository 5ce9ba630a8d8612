// Plays the recorded runs in the lessons, each when it comes into view.

const runs = document.querySelectorAll(".gk-run");
const observer = new IntersectionObserver(async (entries) => {
  for (const { target } of entries.filter((entry) => entry.isIntersecting)) {
    observer.unobserve(target);
    const { startReplay } = await import("./replay.min.js");
    const run = JSON.parse(target.querySelector("script").textContent);
    target.replaceChildren();
    startReplay(target, run);
  }
});
for (const run of runs) observer.observe(run);
