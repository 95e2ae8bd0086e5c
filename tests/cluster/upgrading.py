"""A node that behaves like the previous release until a test upgrades it."""

from node import Node


class Level11Node(Node):
    """Knows only feature level 11 until `is_upgraded` is set and it is restarted."""

    is_upgraded = False

    def environment(self) -> dict[str, str]:
        return dict(super().environment()) | ({} if self.is_upgraded else {"CHRONIK_NEWEST_FEATURE_LEVEL": "11"})
