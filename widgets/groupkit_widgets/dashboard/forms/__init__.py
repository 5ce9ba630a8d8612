"""The form behind *Write* and *Read*, in which the viewer types a request for any state machine or protocol.

- ``offers.py``: decides which requests the form offers, from the machine's declarations and the recent requests. Start
  here.
- ``templates.py``: lists the fields of one kind of request, and builds a request from their texts.
- ``field_text.py``: converts between the text of a field and its value. It never evaluates the text.
  ``reader.py`` does the parsing, with the help of ``syntax.py`` (brackets and quotes), ``hints.py`` (type hints) and
  ``scalars.py`` (numbers, dates and the like).
- ``outcomes.py``: describes what became of the requests that were sent from the form.

``group_actions.py`` submits the requests, and ``request_form.js`` is the browser's side.
"""
