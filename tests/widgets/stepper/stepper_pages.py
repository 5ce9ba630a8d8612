"""Sends a stepper the requests that its page would send."""


def page_of(stepper):
    """Returns a function that sends a request to the stepper and returns its last message."""
    sent = []
    stepper.send = sent.append

    def ask(do, **more):
        stepper._handle_custom_msg({"do": do, **more}, [])
        return sent[-1]

    return ask


def outlook(ask):
    """Repeats the ``look`` request until the search has finished, and returns its ``outlook`` and ``back`` fields."""
    while (answer := ask("look"))["more"]:
        pass
    return answer["outlook"], answer["back"]


def solved(ask):
    outlook(ask)
    text = ask("look")["solved"]
    assert text == ask("open")["solved"]
    return text
