"""The medians of the figures that several runs of a benchmark have printed."""
import collections
import re
import statistics

# Digits in a name, as in p99.9 or n1, are no figure.
FIGURE = re.compile(r"( *(?<![\w.])\d+(?:,\d{3})*(?:\.\d+)?)")


def value_of(figure):
    return float(figure.replace(",", ""))


def median_line(lines):
    """Each figure keeps its own padding, so the columns stay aligned."""
    text = ""
    for index, pieces in enumerate(zip(*map(FIGURE.split, lines))):
        if index % 2 == 0:
            text += pieces[0]
        else:
            text += statistics.median_low((value_of(piece), piece) for piece in pieces)[1]
    return text


def medians(outputs):
    """Takes the outputs of an odd number of runs. Lines belong together if only their figures differ."""
    assert len(outputs) % 2 == 1
    groups = collections.defaultdict(list)
    for output in outputs:
        seen = collections.Counter()
        for line in output.splitlines():
            words = tuple(FIGURE.sub(" # ", line).split())
            seen[words] += 1
            groups[words, seen[words]].append(line)
    result = []
    for lines in groups.values():
        if len(lines) == len(outputs):
            result.append(median_line(lines))
        else:
            result += [f"{line}  (no median: not in every run)" for line in lines]
    return "\n".join(result)
