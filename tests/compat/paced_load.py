"""A load that never exceeds its rate."""

import checker


class PacedLoad(checker.Load):
    """Sends one record at a time, so that its latency shows pauses and not a backlog.

    The base class sends its next round as soon as an acknowledgement arrives, which can be many times its nominal rate.
    """

    def _send(self, partition: int) -> None:
        self.ended.wait(self.interval)
        self.producer.poll(0)
        super()._send(partition)
