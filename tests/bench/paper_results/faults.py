"""Section 6.6: the share of requests that succeed while nodes are killed and restarted."""
import concurrent.futures
import json
import random
import subprocess
import threading
import time

import bench
import cleanup
from support import Stuck

from .session import ratio, row, start_load

PAPER_PERCENT = 99.9995
NODES = 5
TIMEOUT = "2s"
LOST = 8  # exit status of dyn-bench
PARTIAL = 7  # exit status of dyn-put --batch


def put_with_resend(local, rate, done):
    """Puts new keys at a rate, through dyn-put: dyn-bench never sends a write twice. Returns the
    keys that were acknowledged, and the number of failures."""
    with open(f"{local.scratch}/failed", "w+", encoding="utf-8") as out:
        process = subprocess.Popen(
            ["dyn-put", "--batch", "-", "--resend-unknown", "--timeout", TIMEOUT, "--quiet"],
            env=local.environment, stdin=subprocess.PIPE, stdout=out, text=True, bufsize=1)
        cleanup.later(process.kill)
        keys, began = [], time.monotonic()
        while not done.wait(max(0, began + len(keys) / rate - time.monotonic())):
            keys.append(f"resent:{len(keys)}")
            print(json.dumps({"key": keys[-1], "value": keys[-1]}), file=process.stdin)
        process.communicate(timeout=bench.PATIENCE)
        if process.returncode not in (0, PARTIAL):
            raise Stuck(f"dyn-put: exit {process.returncode}")
        out.seek(0)
        failed = {json.loads(line)["key"] for line in out}
    return [key for key in keys if key not in failed], len(failed)


def unreadable(local, keys):
    local.be_whole()
    out = local.tool("dyn-get", "--batch", "-", "--format", "tsv", stdin="\n".join(keys)).stdout
    return len({f"{key}\t{key}" for key in keys} - set(out.splitlines()))


def kill_and_restart(local, kills, interval):
    """One node at a time, which is down for a third of the interval."""
    dice, began = random.Random(1), time.monotonic()
    for number in range(kills):
        victim = dice.choice(local.names)
        for step, until in (("kill", number + 1 / 3), ("restart", number + 1)):
            local.cluster(step, victim)
            time.sleep(max(0, began + until * interval - time.monotonic()))


def run(session):
    given = session.given
    keys, kills, interval, rate = session.size(
        (20000, 120, given.fault_interval, given.fault_rate), (200, 2, 0.6, 400))
    local = session.cluster(NODES, "--durability", "sync", keys=keys)
    load = start_load(local, keys, rate, "--for", "24h", "--timeout", TIMEOUT, "--verify",
                      "--put-mode", "context")
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        resending = pool.submit(put_with_resend, local, rate / 4, done)
        try:
            time.sleep(interval / 2)
            _, took = bench.timed(lambda: kill_and_restart(local, kills, interval))
        finally:
            done.set()
    report = load.end(codes=(0, LOST))
    stored, failures = resending.result()

    print(f"{NODES} nodes, sync, timeout {TIMEOUT}: {kills} kills in {took:.0f} s. With a kill "
          f"every 30 s they would take {kills * 30} s.")
    row("", ("REQUESTS", "FAILED", "SUCCESS, %"))
    row("paper", ("-", "-", PAPER_PERCENT))
    gets, puts = ((report[kind]["count"], report[kind]["errors"]) for kind in ("gets", "puts"))
    shares = {}
    for name, (succeeded, failed) in {
            "gets": gets, "puts": puts, "puts, resent": (len(stored), failures),
            "gets and puts": (report["ops"], report["errors"]),
            "gets and resent puts": (gets[0] + len(stored), gets[1] + failures)}.items():
        shares[name] = 100 * ratio(succeeded, succeeded + failed)
        row(name, (succeeded + failed, failed, f"{shares[name]:.4f}"))
    print(f"errors of dyn-bench: {report['errors_by_code']}; "
          f"puts with an unknown outcome: {report['puts']['unknown']}")
    for name in ("gets and puts", "gets and resent puts"):
        session.shape(shares[name] >= PAPER_PERCENT, f"{PAPER_PERCENT} % of {name} succeed")
    verified = report["verify"]
    lost = sum(verified[how] for how in ("lost", "damaged", "unread")) + unreadable(local, stored)
    session.require(lost == 0, f"no acknowledged write is lost ({lost} of "
                               f"{verified['acknowledged'] + len(stored):,})")
