// A small substitute for a live widget's JavaScript bundle. When a page loads, the kernel sends this module for widgets
// that are no longer shown on any page; see `get_state` in live_widget.py. If such a widget is displayed after all,
// this module requests the real bundle, and anywidget renders the widget again with it.

import { revive, showLostOutputs } from "./revive.js";

export default {
  initialize: (/** @type {{model: any}} */ { model }) => showLostOutputs(model),

  /** @param {{model: any}} view */
  async render({ model }) {
    await revive(model);
    model.send({ do: "load" });
  },
};
