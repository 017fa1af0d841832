"""Many clients that watch one key, each from an address of its own."""

from harness.processes import Process
from harness.programs import program


class Watchers(Process):
    """One for each of the host's `addresses`. The key must exist, and its values must begin with rising numbers.

    All have its present value when the block of `with` begins. The process ends, which fails the test, if a watch ends.
    """

    def __init__(self, cluster, host, key):
        command = program("tests/harness/watchers"), key, host.addresses[0], len(host.addresses)
        super().__init__(*host.prefix, *command, env=host.variables | cluster.variables())

    def __enter__(self):
        try:
            self.await_text("^all have")
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    def await_value(self, number):
        """Until each has had that value. Returns the milliseconds between the first and the last."""
        return int(self.await_text(rf"^all have {number} within (\d+) ms")[1])
