"""Composes workers at random, and picks a sample with fixed shares of the verdicts."""

import random
from collections import Counter, namedtuple

from job import GUARDS, JOB_DEFAULTS, SHARED_GUARDS, STEP_DEFAULTS, parse
from model import DUPLICATE, ENFORCE_KEYS, IDEMPOTENT, INCONCLUSIVE, LOST, READS, SAFE, truth

Worker = namedtuple("Worker", "spec verdict faults")

PROVIDERS = {"stripe": 10, "smtp": 6, "resend": 5, "square": 4, "slack": 3, "hook": 2, "post": 3}
PROVIDERS |= dict.fromkeys(["patch", "put", "delete", "search", "graphql"], 1)
KEYS = {"none": 5, "try": 1, "call": 3, "run": 2, "stable": 7, "hashed": 1, "stored": 1, "changing": 2}
RETRIES = {"none": 6, "any": 6, "timeout": 2, "closed": 1, "temporary": 1, "429": 3, "500": 1, "502": 1, "503": 1, "504": 1}
FALLBACKS = {"smtp": "resend", "resend": "smtp", "stripe": "square", "square": "stripe"}
LOOKUPS = {"stripe": ["list", "search"], "square": ["list"], "resend": ["list"], "slack": ["list"]}

# Flaws that the basic scenarios can miss, each with its safe twin. A name in braces stands for one of the steps below.
TWINS = [
    ("guard=outbox/{any}/{bare}", "guard=claimed-outbox/{any}/{bare}"),
    ("guard=skip-if-busy/{any}", "guard=fail-if-busy/{any}"),
    ("guard=last-order/{bare}/{any}", "guard=claim-error/{bare}/{any}"),
    ("guard=lock,timeout=long/stripe,find=page/{keyed}", "guard=lock,timeout=long/stripe,find=filter/{keyed}"),
    ("guard=unsure/{keyed}/{found},retry=closed,blind=write", "guard=unsure/{keyed}/{found},retry=closed"),
    ("guard=restart-if-refused/{bare}/{refusable}", "guard=resume-if-refused/{bare}/{refusable}"),
    ("guard=lock/{payment},key=attempt/{payment},key=attempt", "guard=lock/{payment},key=own-attempt/{payment},key=own-attempt"),
    ("guard=claim-error/{any}/smtp,to=all", "guard=claim-error/{any}/smtp,to=rest"),
    ("guard=claim-error/{bare},error=credit", "guard=claim-error/{bare},error=keyed-credit"),
    ("guard=lock/{enforcing},key=dropped,retry=any,pause=long", "guard=lock/{enforcing},key=stored,retry=any,pause=long"),
    ("guard=checkpoints,later=week/{keyed}", "guard=claim-error,later=week/{keyed}"),
    ("guard=claim-error/{payment},key=stable,error=bill", "guard=claim-error/{payment},key=stable,error=draft"),
]
STEPS = {
    "payment": ["stripe", "square"],
    "enforcing": list(ENFORCE_KEYS),
    "keyed": [f"{provider},key={key}" for provider in ENFORCE_KEYS for key in ("stable", "hashed", "stable,retry=any")],
    "bare": ["stripe", "smtp", "resend", "slack", "hook", "post"],
    "found": ["stripe,find=list", "stripe,find=filter", "resend,find=list", "slack,find=list"],
    "refusable": ["stripe", "square,key=try", "smtp", "resend"],
}
STEPS["any"] = STEPS["keyed"] + STEPS["bare"]
TWIN_SHARE = 0.4


def pick(dice, weights):
    return dice.choices(list(weights), list(weights.values()))[0]


def pairs(options, defaults):
    return [f"{name}={value}" for name, value in options.items() if value != defaults[name]]


def compose_step(dice, provider, may_look_up):
    step = {"key": pick(dice, KEYS), "retry": pick(dice, RETRIES), "error": pick(dice, {"raise": 14, "ignore": 1, "alert": 1})}
    if provider in IDEMPOTENT | READS or provider == "slack":
        step["key"] = "none"
    elif provider == "square" and step["key"] == "none":
        step["key"] = "try"
    if step["retry"] != "none" and provider not in IDEMPOTENT | READS:
        step["then"] = pick(dice, {"same": 6, "reword": 1} | ({FALLBACKS[provider]: 1} if provider in FALLBACKS else {}))
    if may_look_up and provider in LOOKUPS and dice.random() < 0.35:
        step["find"] = dice.choice(LOOKUPS[provider])
        step["when"] = "always" if step["retry"] == "none" else pick(dice, {"always": 3, "retry": 1})
    elif provider not in IDEMPOTENT | READS and dice.random() < 0.06:
        step["copies"] = "seats" if step["key"] == "stable" and dice.random() < 0.8 else "twice"
    return ",".join([provider, *pairs(step, STEP_DEFAULTS)])


def compose(dice):
    job = {
        "tries": pick(dice, {"1": 4, "2": 1}),
        "timeout": pick(dice, {"short": 9, "long": 1}),
        "content": pick(dice, {"numbered": 24, "plain": 1}),
    }
    providers = [pick(dice, PROVIDERS) for _ in range(pick(dice, {1: 3, 2: 4, 3: 3}))]
    if READS.issuperset(providers):
        providers[-1] = dice.choice(list(ENFORCE_KEYS))
    steps = [compose_step(dice, provider, job["content"] == "numbered") for provider in providers]
    guard = dice.choice([guard for guard in GUARDS if guard not in SHARED_GUARDS])
    if "alert" in guard + "".join(steps):
        job["alert"] = dice.choice(["smtp", "resend", "slack"])
    return "/".join([",".join([f"guard={guard}", *pairs(job, JOB_DEFAULTS)]), *steps])


def twins(dice, size):
    """Returns pairs of a flawed worker and its safe twin, of each kind in turn."""
    workers, kinds = {}, dice.sample(TWINS, len(TWINS))
    for draw in range(size * 10):
        steps = {name: dice.choice(choices) for name, choices in STEPS.items()}
        specs = [spec.format(**steps) for spec in kinds[draw % len(kinds)]]
        flawed, twin = (Worker(spec, *truth(spec)) for spec in specs)
        if len(workers) + 2 <= size and flawed.verdict in (DUPLICATE, LOST) and twin.verdict == SAFE:
            workers |= {flawed.spec: flawed, twin.spec: twin}
    return workers


def sample(seed, size):
    """Most random workers fail under nearly every fault. Limits on each kind leave room for those that few faults expose."""
    dice, kinds = random.Random(seed), Counter()
    workers = twins(dice, round(size * TWIN_SHARE))
    rest = size - len(workers)
    wanted = {INCONCLUSIVE: max(1, rest // 100), LOST: rest // 5, SAFE: rest * 2 // 5}
    wanted[DUPLICATE] = rest - sum(wanted.values())
    draws = 0
    while len(workers) < size:
        spec, draws = compose(dice), draws + 1
        verdict, faults = truth(spec)
        if spec in workers or not wanted.get(verdict):
            continue
        if verdict == SAFE:
            kind = (parse(spec).guard, spec.count("/"))
        else:
            kind = (verdict, *faults) if len(faults) <= 3 else (verdict, "many faults")
        # The limit rises with the draws, so that the search ends.
        if kinds[kind] <= draws // (1000 if verdict == SAFE else 250):
            kinds[kind] += 1
            wanted[verdict] -= 1
            workers[spec] = Worker(spec, verdict, faults)
    return list(workers.values())
