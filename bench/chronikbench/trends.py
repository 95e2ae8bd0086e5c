"""Whether a series of samples grows. Pure."""

import math
import statistics
from collections.abc import Sequence

MIN_SAMPLES = 9


def growth_percent(samples: Sequence[float]) -> float | None:
    """From the median of the middle third to that of the last. The first third is the warm-up. None without evidence."""
    third = len(samples) // 3
    if len(samples) < MIN_SAMPLES or min(samples[-2 * third :]) <= 0:
        return None
    return 100 * (statistics.median(samples[-third:]) / statistics.median(samples[-2 * third : -third]) - 1)


def verdict(growths: dict[str, float | None], limits: dict[str, float]) -> str:
    if growing := [name for name, growth in growths.items() if growth is not None and growth > limits[name]]:
        return f"NOT FLAT: {', '.join(growing)}"
    return "unknown" if None in growths.values() else "flat"


def slope(xs: Sequence[float], ys: Sequence[float]) -> tuple[float, float]:
    """The slope of the least-squares line, and its standard error."""
    line = statistics.linear_regression(xs, ys)
    residual = sum((y - line.intercept - line.slope * x) ** 2 for x, y in zip(xs, ys, strict=True))
    return line.slope, math.sqrt(residual / (len(xs) - 2) / (len(xs) * statistics.pvariance(xs)))
