"""Draws the bar chart of the README as SVG: for each durability, the latency and the rate of each system."""
from plot import FONT, text

# For each durability and system: the microseconds of an acquire, and the pairs of acquire and release per second.
# A figure that is None gets no bar.
Rows = dict[str, tuple[float | None, float]]
Figures = dict[str, Rows]

COLUMNS = ("One acquire, \u00b5s (less is better)", "Acquire + release per second")
WIDTH, NAMES_WIDTH, COLUMN_WIDTH, BAR_WIDTH, ROW_HEIGHT = 800, 300, 250, 180, 20


def panel(title: str, systems: Rows, top: int) -> list[str]:
    out = [text(10, top, title, 13, "start", "#111", "font-weight='bold'")]
    out += [text(10, top + row * ROW_HEIGHT, name, 12, "start") for row, name in enumerate(systems, 1)]
    for column, heading in enumerate(COLUMNS):
        x, most = NAMES_WIDTH + column * COLUMN_WIDTH, max(figures[column] or 0 for figures in systems.values())
        out.append(text(x, top, heading, 12, "start"))
        for row, (name, figures) in enumerate(systems.items(), 1):
            if figures[column] is None:
                continue
            y, length = top + row * ROW_HEIGHT, BAR_WIDTH * figures[column] / (most or 1)
            colour = "#1558b0" if name.startswith("Conclave") else "#a6a6a6"
            out += [
                f"<rect x='{x}' y='{y - 11}' width='{length:.1f}' height='14' fill='{colour}'/>",
                text(x + length + 5, y, f"{figures[column]:,.0f}", 12, "start"),
            ]
    return out


def draw(figures: Figures) -> str:
    """It has a white background, so that it can be read on a dark page too."""
    out, height = [], 24
    for title, systems in figures.items():
        out += panel(title, systems, height)
        height += (len(systems) + 2) * ROW_HEIGHT
    height -= ROW_HEIGHT
    head = f"<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {WIDTH} {height}' width='{WIDTH}' {FONT}>"
    return "\n".join([head, "<rect width='100%' height='100%' fill='white'/>", *out, "</svg>\n"])
