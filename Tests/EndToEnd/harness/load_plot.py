"""Draws held leases against load as SVG, for the manual's page on many clients."""

from soak.plot import COLORS, STYLE, text

LEFT, RIGHT, TOP, BOTTOM = 64, 560, 56, 276


def held_leases_svg(points):
    """Each point has the clients, all holders, and the holders among the earliest clients, as shares of the capacity."""
    max_load, max_held = 2, 1.25

    def position(load, held):
        return LEFT + (RIGHT - LEFT) * load / max_load, BOTTOM - (BOTTOM - TOP) * held / max_held

    title = "Held leases while newcomers arrive"
    parts = [f"<title>{title}</title>", STYLE, '<rect width="780" height="330" rx="6"/>', text(LEFT, 30, title, "name")]
    for percent in range(0, 126, 25):
        y = position(0, percent / 100)[1]
        parts.append(f'<path d="M{LEFT} {y:.0f}H{RIGHT}" class="grid"/>' + text(LEFT - 8, y + 4, f"{percent} %", anchor="end"))
    for percent in range(0, 201, 50):
        parts.append(text(position(percent / 100, 0)[0], BOTTOM + 18, f"{percent} %", anchor="middle"))
    parts.append(text((LEFT + RIGHT) / 2, BOTTOM + 40, "Clients. Both axes are relative to the capacity.", anchor="middle"))
    for column, label in ((1, "all leases"), (2, "leases of the earliest clients")):
        corners = ["{:.0f} {:.0f}".format(*position(point[0], point[column])) for point in points]
        color = COLORS[column - 1]
        parts.append(f'<path d="M{" ".join(corners)}M{RIGHT + 16} {TOP + 18 * column}h12" stroke="{color}"/>')
        parts.append(f'<path d="M{"h0M".join(corners)}h0" stroke="{color}" class="dots"/>')
        parts.append(text(RIGHT + 36, TOP + 18 * column + 4, label))
    head = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 780 330" width="780" height="330" role="img">'
    return "\n  ".join([head, *parts]) + "\n</svg>\n"
