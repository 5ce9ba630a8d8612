"""``read`` and ``write`` calls with a key. Their verdicts are compared with those of ``get`` and ``put``."""

import json
import random

import pytest

from groupkit.check import KeyValueModel, Operation, linearizable, read_history
from groupkit.check.__main__ import main


def write_table(path, *rows):
    path.write_text("\n".join(["client,call,start,end,result", *rows]), encoding="utf-8")
    return path


def random_history(seed, read, write):
    draw = random.Random(seed)
    for _ in range(6):
        start, key, value = draw.randrange(9), draw.choice("xy"), draw.choice([None, 1, 2])
        end = draw.choice([None, start + 1, start + 2])
        if draw.random() < 0.6:
            yield Operation("a", start, end, (write, key, value))
        else:
            yield Operation("a", start, end, (read, key), value)


def test_key_value_model_gives_read_and_write_the_same_verdicts_as_get_and_put():
    def verdicts(*names):
        return [linearizable(random_history(seed, *names), KeyValueModel).linearizable for seed in range(60)]

    expected = verdicts("get", "put")
    assert verdicts("read", "write") == expected and set(expected) == {True, False}


@pytest.mark.parametrize(("returned", "status"), [(1, 0), (2, 1)])
def test_check_command_uses_the_key_value_model_for_reads_and_writes_with_a_key(tmp_path, capsys, returned, status):
    events = [("invoke", "write", 1), ("ok", "write", 1), ("invoke", "read", None), ("ok", "read", returned)]
    lines = [json.dumps({"process": 0, "type": kind, "f": f, "key": "x", "value": value}) for kind, f, value in events]
    (tmp_path / "events.jsonl").write_text("\n".join(lines), encoding="utf-8")
    write_table(tmp_path / "table.csv", "a,write x 1,0,1,ok", f"a,read x,2,3,{returned}")
    for path in tmp_path.iterdir():
        assert main([str(path)]) == status and "KeyValueModel" in capsys.readouterr().out
        # Users' own models rely on these names.
        assert [operation.input for operation in read_history(path)] == [("write", "x", 1), ("read", "x")]


@pytest.mark.parametrize("row", ["a,write x 1,0,1,fail", "a,write x 1,0,1,false", "a,read x,0,1,Failed"])
def test_history_whose_only_keyed_call_failed_does_not_pass(tmp_path, row):
    path = write_table(tmp_path / "table.csv", row)
    with pytest.raises(ValueError, match="no operations to check: every call failed"):
        linearizable(read_history(path), KeyValueModel)
    with pytest.raises(ValueError, match="with a key may report a failure: name the calls get and put"):
        linearizable(read_history(path, raw_results=True), KeyValueModel)


def test_key_value_model_subclass_can_define_a_read_that_changes_the_state():
    class Mailboxes(KeyValueModel):
        def key(self, input):
            return input[1]

        def step(self, state, input, output):
            if input[0] == "read":  # Reading a message removes it.
                return output == state, None
            return super().step(state, input, output)

    calls = [(("put", "ann", "hello"), "ok"), (("read", "ann"), "hello"), (("read", "ann"), None)]
    history = [Operation("a", 2 * i, 2 * i + 1, *call) for i, call in enumerate(calls)]
    assert linearizable(history, Mailboxes)


def test_key_value_model_subclass_can_handle_read_and_write_after_its_base_class_has_rejected_them():
    class Files(KeyValueModel):
        def key(self, input):
            return input[1]

        def step(self, state, input, output):
            try:
                return super().step(state, input, output)
            except ValueError:  # A write appends to the file.
                return (True, state + input[2]) if input[0] == "write" else (output == state, state)

    calls = [(("put", "log", "a"), None), (("write", "log", "b"), None), (("read", "log"), "ab")]
    history = [Operation("a", 2 * i, 2 * i + 1, *call) for i, call in enumerate(calls)]
    assert linearizable(history, Files) and not linearizable(history, KeyValueModel)
