"""The results as a table of 80 columns."""

from .stage import Result, Sample

LEGEND = """\
1x, 10x  CPU seconds of the command, the gateway (HTTPS) or the console
growth   10x divided by 1x, and after the slash what the job itself grows by
nodes    CPU seconds of all nodes meanwhile, with their idle work, at 10x
MB       peak memory of the largest process other than the nodes, at 10x
floor    CPU seconds of Python or DuckDB that only reads the same data, at 10x"""
FORM = "{:<21}{:<8}{:<13}{:>6}{:>7}{:>8}{:>6}{:>5}{:>6}"
HEADER = FORM.format("feature", "through", "size at 1x", "1x", "10x", "growth", "nodes", "MB", "floor")


def seconds(value: float | None) -> str:
    return "" if value is None else f"{value:.{3 if value < 0.1 else 2 if value < 10 else 1}f}"


def size(count: int) -> str:
    return f"{count / 1000:.3g}k" if count >= 1000 else str(count)


def line(result: Result) -> str:
    small, large = result.samples
    start = result.name, result.interface, f"{size(small.size)} {result.unit}" if small.size else ""
    if small.missing or large.missing:
        return "{:<21}{:<8}{:<13}".format(*start) + f"{cpu(small):>6}  {cpu(large)}"
    growth = f"{large.cpu / small.cpu:.1f}/{result.job:<2}"
    rest = seconds(large.nodes), f"{large.peak_bytes / 1e6:.0f}", seconds(large.floor)
    return FORM.format(*start, cpu(small), cpu(large), growth, *rest).rstrip()


def cpu(sample: Sample) -> str:
    return sample.missing or seconds(sample.cpu)
