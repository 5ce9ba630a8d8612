"""Answers that the checks of lesson 4 must accept. ``test_checks.py`` describes the tables."""

SHARE = 'rows["duration"].sum() / phases["duration"].sum()'
STUCK = 'stuck.groupby("peer")["duration"].sum()'
WINNERS = 'others.query("log == log.max()").index'
STYLES = [
    (1, STUCK, 'stuck.groupby("peer", observed=True).duration.sum().round(1).sort_values()'),
    (1, STUCK, f"{STUCK}.to_dict()"),
    (1, STUCK, f"{STUCK}.reset_index()"),
    (1, STUCK, 'stuck.pivot_table("duration", "peer", aggfunc="sum")'),
    (1, STUCK, "(stuck.end - stuck.start).groupby(stuck.peer).sum()"),
    (1, STUCK, """{peer: stuck[stuck.peer == peer].duration.sum() for peer in "abcde"}"""),
    (3, WINNERS, '{"c", "d"}'),
    (3, WINNERS, 'others[others["lag"] == 0].index.to_numpy()'),
    (3, WINNERS, 'others.reset_index().query("online")["peer"]'),
    (3, WINNERS, 'others.reset_index().query("online")["peer"].unique()'),
    (5, 'commands.query("waited > 0.2")["submitted"].min()', "18"),
    (5, '["waited"].mean().idxmax()', '["latency"].max().sort_values().index[-1]'),
    (4, SHARE, 'phases.groupby("phase", observed=True).duration.sum()[phase] / phases.duration.sum()'),
    (4, SHARE, 'phases.query("phase == @phase").duration.sum() / sum(phases.duration)'),
    (4, SHARE, f"round({SHARE}, 2)"),
    (4, SHARE, "(rows.end - rows.start).sum() / (phases.end - phases.start).sum()"),
]
NEEDED_CELLS = {
    1: ["def bad_day", "bad_cluster = "],
    3: ["def bad_day", "bad_cluster = ", "now = "],
    5: ["def second_day"],
}
