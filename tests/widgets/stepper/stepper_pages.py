"""Sends a stepper the requests that its page would send."""


def page_of(stepper):
    sent = []
    stepper.send = sent.append

    def ask(do, **more):
        stepper._handle_custom_msg({"do": do, **more}, [])
        return sent[-1]

    return ask


def outlook(ask):
    """Asks as a page does, until the kernel has nothing more to find out."""
    while (answer := ask("look"))["more"]:
        pass
    return answer["outlook"], answer["back"]


def solved(ask):
    outlook(ask)
    text = ask("look")["solved"]
    assert text == ask("open")["solved"]
    return text
