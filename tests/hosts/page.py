"""The commands in dynamo-operations(7), so that tests type what the page says."""
import pathlib
import re

PAGE = pathlib.Path(__file__).resolve().parents[2] / "man" / "dynamo-operations.7"


def literal(text):
    """What a passage shows as typed, without prompts: its blocks, and its single lines."""
    found = re.findall(r"^(?:\.Bd -literal.*?\n(.*?)^\.Ed|\.Dl (.*?\n))", text, re.MULTILINE | re.DOTALL)
    return [re.sub(r"^[$#] ", "", (block or line).replace("\\-", "-").replace("\\e", "\\"),
                   flags=re.MULTILINE) for block, line in found]


def commands(title):
    """The blocks of a section or subsection."""
    _, passage = PAGE.read_text().split(f" {title}\n", 1)
    return literal(re.split(r"^\.S[hs] ", passage, 1, re.MULTILINE)[0])


def rows(section="WHAT HAPPENED, WHAT TO TYPE"):
    """The rows of the table "what happened, what to type": title, and the commands of each."""
    table = PAGE.read_text().split(f".Sh {section}\n")[1].split("\n.Sh ")[0]
    found = {}
    for item in re.split(r"^\.It ", table, flags=re.MULTILINE)[1:]:
        title, _, text = item.partition("\n")
        found[title] = "".join(literal(text)).splitlines()
    return found
