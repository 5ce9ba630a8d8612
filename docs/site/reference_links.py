"""Links the first mention of each call on a page of the manual to its entry in the reference.

The pages cannot contain these links, because they are also read in the repository, where the reference is not built.
"""

import re

from docutils import nodes
from sphinx.util.nodes import make_refnode

# The manual's usual variable names, and the classes or modules whose members can follow each of them
OWNERS = {
    "cluster": ("Cluster", "Network"),
    "network": ("Network",),
    "group": ("Group",),
    "peer": ("Peer",),
    "clock": ("Clock",),
    "timeline": ("Timeline",),
    "when": ("When", "ClusterWhen"),
}
PACKAGES = ("groupkit", "groupkit_widgets", "groupkit.check")
# A method of these classes is often mentioned on its own, as in "`heal` repairs all links".
MAIN_CLASSES = ("Cluster", "Network", "Group", "Timeline")
# On its own, each of these names can also mean a column, a parameter, a widget's part, or a class of dask.
AMBIGUOUS = {"Client", "at", "faults", "feed", "history", "last", "link", "log_position", "messages", "role", "save"}
ARGUMENTS = re.compile(r"\([^()]*\)|\[[^\[\]]*\]")


def dotted_name(code: str) -> list[str]:
    """Returns the names in a chain of calls: ``await group.when().led()`` gives group, when and led."""
    while ARGUMENTS.search(code):
        code = ARGUMENTS.sub("", code)
    return code.removeprefix("await ").split(".")


def find_entry(code: str, kinds: dict[str, str]) -> str | None:
    """Returns the full name of the entry that a piece of inline code refers to, or None if that is not clear.

    ``kinds`` maps the full name of each entry to its kind, such as "class" or "method".
    """
    *owners, name = dotted_name(code)
    if not owners and name in AMBIGUOUS:
        return None
    for package in PACKAGES:
        entry = ".".join([package, *owners, name])
        # Without parentheses, a word such as `storm` or `run` may be a variable.
        if entry in kinds and (owners or kinds[entry] != "function" or code.endswith(")")):
            return entry
    if owners:
        for owner in OWNERS.get(owners[-1], (owners[-1],)):
            for entry in kinds:
                if entry.endswith(f".{owner}.{name}"):
                    return entry
        return None
    members = [entry for entry in kinds if entry.endswith(f".{name}")]
    if len(members) == 1 and kinds[members[0]] == "method" and members[0].split(".")[-2] in MAIN_CLASSES:
        return members[0]
    return None


def can_be_linked(code: nodes.literal) -> bool:
    """Whether inline code is outside links and headings, which are links themselves in the table of contents."""
    ancestor = code.parent
    while ancestor is not None:
        if isinstance(ancestor, nodes.reference | nodes.title):
            return False
        ancestor = ancestor.parent
    return True


def add_links(app, doctree, page):
    is_guide = page == app.config.root_doc or re.fullmatch(r"docs/[\w-]+", page)
    if not is_guide:
        return
    documented = app.env.domains["py"].objects
    entries = {name: entry for name, entry in documented.items() if not entry.aliased and entry.objtype != "module"}
    kinds = {name: entry.objtype for name, entry in entries.items()}
    linked = set()
    for code in list(doctree.findall(nodes.literal)):
        name = find_entry(code.astext(), kinds) if can_be_linked(code) else None
        if name is None or name in linked:
            continue
        linked.add(name)
        entry = entries[name]
        code.replace_self(make_refnode(app.builder, page, entry.docname, entry.node_id, code.deepcopy()))


def setup(app):
    app.connect("doctree-resolved", add_links)
