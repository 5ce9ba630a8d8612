"""Records the actions that a page sends to its kernel, and waits until they have been handled."""

import json

from groupkit_widgets.dashboard.live_widget import NOTICES, QUERIES
from tests.browser.notebook import PANEL

# Keeps what the page sends to the kernel.
LISTEN = """() => {
  const send = WebSocket.prototype.send;
  if (!window.sent) WebSocket.prototype.send = function (data) {
    window.sent.push(typeof data === "string" ? data : new TextDecoder().decode(data));
    send.call(this, data);
  };
  window.sent = [];
}"""
DRAWN = "async () => { for (let count = 0; count < 8; count++) await new Promise(requestAnimationFrame); }"
ANSWERED = f"() => {PANEL}.sessionContext.session.kernel.requestKernelInfo().then(() => null)"


def actions_sent(page):
    """Return the requests that change the run and were sent since the last call, one per line."""
    page.evaluate(DRAWN)
    found = []
    for text in page.evaluate("window.sent.splice(0)"):
        if (start := text.find('{"page":')) >= 0:
            request, _ = json.JSONDecoder().raw_decode(text, start)
            if request["do"] not in (*NOTICES, *QUERIES, "hold", "holding", "release"):
                values = [value for name, value in request.items() if name not in ("page", "id", "args")]
                found.append(" ".join(map(str, values + request.get("args", []))))
    return "\n".join(found)
