// Runs `showLostOutputs` on a simulated notebook. tests/widgets/test_lost_outputs.py runs it.

import { createInterface } from "node:readline";
import { showLostOutputs } from "../../widgets/groupkit_widgets/revive.js";

const VIEW = "application/vnd.jupyter.widget-view+json";
const timers = [];
globalThis.setTimeout = (callback) => timers.push(callback);

async function runTimers() {
  for (const callback of timers.splice(0)) callback();
  await new Promise(setImmediate);
}

// `cells` has the widget ids of each code cell's outputs, and `views` the number of views of each existing widget.
// Returns the outputs that were rendered again, as [cell, index], before and after the models were restored.
async function repaired({ cells, views, restoredStatus, callers }) {
  const rendered = [];
  const listeners = [];
  const outputOf = (id) => ({ data: id ? { [VIEW]: { model_id: id } } : { "text/plain": "" }, toJSON: () => id });
  const outputsOf = (ids, cell) => {
    const outputs = ids.map(outputOf);
    const set = (index, id) => {
      outputs[index] = outputOf(id);
      rendered.push([cell, index]);
    };
    return { length: outputs.length, get: (index) => outputs[index], set };
  };
  const manager = {
    context: { model: { cells: cells.map((ids, cell) => (ids ? { outputs: outputsOf(ids, cell) } : {})) } },
    restoredStatus,
    restored: { connect: (listener) => listeners.push(listener) },
    has_model: (id) => id in views,
    get_model: async (id) => ({ views: { ...Array(views[id]).fill("a view") } }),
  };

  for (let caller = 0; caller < callers; caller++) showLostOutputs({ widget_manager: manager });
  await runTimers();
  const before = rendered.splice(0);
  for (const listener of listeners) listener();
  await runTimers();
  return [before, rendered];
}

for await (const line of createInterface({ input: process.stdin }))
  console.log(JSON.stringify(await repaired(JSON.parse(line))));
