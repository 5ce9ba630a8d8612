"""A custom exercise that is quick to grade, as source code. Its three parts send the values 2, 3 and 4."""

EXERCISE = '''
from groupkit import Node
from groupkit.exercises import Exercise, Section

class Base(Node):
    def on_client_request(self, request, value):
        self.answer(request, self.twice(value))

def sends(value):
    async def test(run):
        """A client sends a number."""
        assert await run.start(1)["a"].request(value) == 2 * value, f"{value} was not doubled"
    return test

PARTS = [Section(name, "the notes", [sends(value)]) for name, value in [("two", 2), ("three", 3), ("four", 4)]]
TEMPLATE = "class Mine(double.Start):\\n    def twice(self, value): ..."
double = Exercise("double", "# Double", TEMPLATE, start=Base, methods=["twice"], parts=PARTS, weights={"three": 6})
'''
ADDRESS = "doubling_task.py:double"
IMPORT = "from doubling_task import double\n"


def solution(*lines: str) -> str:
    """Returns a submission whose method consists of these lines. The first of them is line 4 of the file."""
    body = "".join(f"        {line}\n" for line in lines)
    return f"{IMPORT}class Mine(double.Start):\n    def twice(self, value):\n{body}"


RIGHT, ONLY_TWO = solution("return 2 * value"), solution("return 4")
