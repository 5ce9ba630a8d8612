from groupkit_widgets.bindings.updater import WidgetUpdater as Follower  # noqa: F401  # TEMPORARY
