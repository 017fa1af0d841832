"""Reads metrics in the format of Prometheus. One that is missing fails the test."""
from contextlib import contextmanager


def value_in(page, name):
    """The name has its labels, if any. A gateway's prefix may be left out."""
    values = dict(line.rsplit(" ", 1) for line in page.splitlines() if " " in line and not line.startswith("#"))
    text = values.get("conclave_gateway_" + name) or values.get(name)
    assert text, f"there is no metric {name} among {len(values)} others"
    return int(text) if text.isdigit() else float(text)


class Metered:
    """A subclass has metrics_page()."""

    def metric(self, name):
        return value_in(self.metrics_page(), name)

    @contextmanager
    def counting(self, *names):
        """Gives a list that afterwards has the increase of each counter. The names lack `_total`."""
        before, rises = [self.metric(name + "_total") for name in names], []
        yield rises
        rises += [self.metric(name + "_total") - old for name, old in zip(names, before)]
