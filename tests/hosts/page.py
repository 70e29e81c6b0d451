"""The commands in the guides of dynamo-operations(7), so that tests type what the pages say."""
import pathlib
import re

MAN = pathlib.Path(__file__).resolve().parents[2] / "man"
GUIDES = [MAN / f"dynamo-{name}.7" for name in (
    "backup", "containers", "install", "monitoring", "repair", "ring", "security", "sizing",
    "troubleshooting", "upgrade")]
PROMPT = re.compile(r"^[$#] ", re.MULTILINE)


def tasks(guide):
    """The text of each subsection, by its title."""
    found = re.findall(r"(?ms)^\.Ss (.*?)\n(.*?)(?=^\.S[hs] )", guide.read_text())
    return {title.replace("\\&", ""): text for title, text in found}


def blocks(title):
    """The examples of a task as they are shown."""
    [text] = [found[title] for found in map(tasks, GUIDES) if title in found]
    return [block.replace("\\-", "-").replace("\\e", "\\")
            for block in re.findall(r"(?ms)^\.Bd -literal.*?\n(.*?)^\.Ed", text)]


def steps(block):
    """Each command of a block with prompts, and the lines of output that are shown after it."""
    parts = PROMPT.split(re.sub(r" \\\n +", " ", block))[1:]
    return [(command, output) for command, *output in map(str.splitlines, parts)]


def commands(title):
    """Each example of a task as a script: without prompts and output."""
    return ["".join(f"{command}\n" for command, _ in steps(block)) if PROMPT.match(block) else block
            for block in blocks(title)]


def lines(title):
    """All commands of a task whose examples have one a line."""
    return "".join(commands(title)).splitlines()
