"""Answers that the checks of lesson 3 must accept. ``test_checks.py`` describes the tables."""

READ_AFTER = "await group.when().committed().reaches(index)"
LOST_IS_CLOSED = """except CommandError as error:
        if not isinstance(error, TimeoutError):
            return 'closed'"""
LOOKS_FOR_THE_ORDER = """await group.when().committed().reaches(await group.feed(order, timeout=1), timeout=1)
        if (await group.query(KeyValue.Get(order.key), "weak")).result != order.value:
            return 'unknown'
    except (CommandError, TimeoutError)"""
EXECUTE_ONCE = "await group.execute(order, timeout=1)"
RETRIES_IF_LOST = """from groupkit import CommandLost
        try:
            await group.execute(order, timeout=1.4)
        except CommandLost:
            await group.execute(order, timeout=1.4)"""
WAITS_UNTIL_ONLINE = """try:
        await group.when().online(timeout=1)
    except TimeoutError:"""
STYLES = [
    (0, "group.is_online()", "group.status().online"),
    (1, "not group.is_online()", "False"),
    (1, "if not group.is_online():", WAITS_UNTIL_ONLINE),
    (1, "timeout=1", "timeout=3"),
    (1, "timeout=1", "timeout=2"),
    (1, "timeout=1", "timeout=0.5"),
    (1, "except CommandError:", LOST_IS_CLOSED),
    (1, "except CommandError:", "except Exception:"),
    (1, "await group.execute(order, timeout=1)\n    except CommandError", LOOKS_FOR_THE_ORDER),
    (1, EXECUTE_ONCE, RETRIES_IF_LOST),
    (2, READ_AFTER, "while group.status().committed < index:\n        await group.when().committed().advanced()"),
    (2, READ_AFTER, "while group.status().committed < index:\n        await group.when().changed()"),
    (2, READ_AFTER, 'await group.query(KeyValue.Items(), "strong")'),
]
SURVIVORS = {0: {}, 1: {}, 2: {}}
