"""The logic of a generated worker. `worker.py` runs it over sockets, and `model.py` in a simulation.

A spec is the job's options, then each step's: `guard=claim-error/stripe,key=stable,retry=any/smtp`.
The job is a generator. It yields `LOCK` to wait for the order's lock, `TURN` where another process may get ahead, a `Pause`,
or a `Write`, to which it is sent the outcome: `OK`, `CLOSED`, `TIMEOUT`, `PARTLY` or an error status.
All else is a method of `world`.
"""

LOCK, TURN, OK, CLOSED, TIMEOUT, PARTLY = "lock", "turn", "ok", "closed", "timeout", "partly"
DECLINED, REJECTED, INVALID, UNAVAILABLE = 402, 550, 400, 503
REFUSALS = (DECLINED, REJECTED, INVALID)
# The steps that the baseline lacks.
ALERT, CREDIT = 0, -1

JOB_DEFAULTS = {
    "guard": "none",
    "tries": "1",  # how often the job runs its steps before it fails
    "alert": "smtp",  # the provider of alerts
    "timeout": "short",  # or long: more than the hold limit
    "content": "numbered",  # or plain: without the order number
    "later": "now",  # or week: when the event comes again
}
STEP_DEFAULTS = {
    "key": "none",
    "retry": "none",
    "then": "same",  # what a retry does: same, reword, or the name of a second provider
    "pause": "short",  # or long: enough for a kill
    "find": "none",  # list, search, filter or page: look for the effect, to skip the write
    "blind": "fail",  # or write: what follows a look-up that fails
    "to": "one",  # or two recipients, of which it sends again to all or to the rest if one is rejected
    "when": "always",  # or retry: look only before a retry
    "error": "raise",  # or ignore, alert, credit, keyed-credit, bill or draft
    "copies": "one",  # or twice, by mistake; or seats: twice on purpose, with a key for each
}
RETRIES = {
    "none": lambda outcome: False,
    "any": lambda outcome: True,
    "timeout": lambda outcome: outcome == TIMEOUT,
    "closed": lambda outcome: outcome == CLOSED,
    "temporary": lambda outcome: outcome in (429, 451, 500, 502, 503, 504),
    "429": lambda outcome: outcome == 429,
    "500": lambda outcome: outcome == 500,
    "502": lambda outcome: outcome == 502,
    "503": lambda outcome: outcome == 503,
    "504": lambda outcome: outcome == 504,
}
TRIES = 3


class Options:
    def __init__(self, defaults, pairs):
        self.__dict__.update(defaults)
        for pair in pairs:
            name, value = pair.split("=")
            if name not in defaults:
                raise ValueError(f"unknown option {name}; allowed: {', '.join(defaults)}")
            setattr(self, name, value)


def parse(spec):
    head, *parts = (part.split(",") for part in spec.split("/"))
    job = Options(JOB_DEFAULTS, head)
    job.steps = [Options({**STEP_DEFAULTS, "provider": part[0], "number": n}, part[1:]) for n, part in enumerate(parts, 1)]
    return job


class Write:
    """One request, with one effect for each seat. `remark` is the part of the content that can differ between tries."""

    def __init__(self, provider, step, seats=(0,), key=None, remark=""):
        self.provider, self.step, self.seats, self.key, self.remark = provider, step, seats, key, remark


class Pause:
    def __init__(self, length):
        self.length = length


class Failed(Exception):
    def __init__(self, outcome):
        self.outcome = outcome


class Job:
    def __init__(self, options, world):
        self.options, self.world, self.run_id = options, world, world.fresh()

    def run(self):
        """Returns the exit code."""
        try:
            yield from getattr(self, "guard_" + self.options.guard.replace("-", "_"))()
        except Failed:
            return 1
        return 0

    def key(self, step, seat, call_id):
        name = f"{step.number}-{seat}"
        if step.key in ("stable", "changing"):
            return f"order-{self.world.order}-{name}"
        if step.key == "hashed":
            return self.world.digest(name)
        if step.key in ("stored", "dropped"):
            return self.world.keep(f"key-{name}", call_id)
        if step.key in ("attempt", "own-attempt"):
            has_declined = self.world.has("declined" if step.key == "attempt" else f"declined-{step.number}")
            return f"order-{self.world.order}-{name}-{int(has_declined)}"
        return {"none": None, "try": self.world.fresh(), "call": call_id, "run": f"{self.run_id}-{name}"}[step.key]

    def finds(self, step):
        found = self.world.find(step)
        if found is None and step.blind == "fail":
            raise Failed(UNAVAILABLE)
        return bool(found)

    def call(self, step, seat):
        """One write with its retries, as an SDK makes it."""
        call_id, seats = self.world.fresh(), (seat,) if step.to == "one" else (0, 1)
        for retries in range(TRIES):
            if step.find != "none" and (retries or step.when == "always") and self.finds(step):
                return
            write = Write(step.provider, step.number, seats, self.key(step, seat, call_id))
            if step.key == "changing":
                write.remark = f" at {self.world.fresh()}"
            if retries and step.then == "reword":
                write.remark += " (resent)"
            elif retries and step.then != "same":
                write.provider = step.then
            outcome = yield write
            if outcome == OK:
                return
            if outcome == DECLINED:
                self.world.claim("declined")
                self.world.claim(f"declined-{step.number}")
            if outcome == PARTLY:
                seats = seats if step.to == "all" else seats[-1:]
            elif not RETRIES[step.retry](outcome):
                break
            yield from self.pause(step, seat)
        raise Failed(outcome)

    def pause(self, step, seat):
        """A dropped key is only in memory meanwhile."""
        name = f"key-{step.number}-{seat}"
        if step.key == "dropped":
            key = self.world.keep(name, "unused")
            self.world.release(name)
        yield Pause(step.pause)
        if step.key == "dropped":
            self.world.keep(name, key)

    def step(self, step):
        for seat in {"one": (0,), "twice": (0, 0), "seats": (0, 1)}[step.copies]:
            try:
                yield from self.call(step, seat)
            except Failed:
                if step.error == "alert":
                    yield from self.alert()
                elif step.error != "ignore":
                    yield from self.make_up(step.error)
                    raise

    def make_up(self, how):
        """After a failure, gives the buyer a coupon or leaves an invoice, once for each order."""
        if how == "raise" or not self.world.claim("made-up"):
            return
        if how in ("bill", "draft"):
            self.world.invoice(is_collected=how == "bill")
            return
        key = f"order-{self.world.order}-credit" if how == "keyed-credit" else None
        for _ in range(TRIES):
            if (yield Write("stripe", CREDIT, key=key)) == OK:
                return

    def steps(self, run_step=None):
        for tries_left in reversed(range(int(self.options.tries))):
            try:
                for step in self.options.steps:
                    yield from (run_step or self.step)(step)
                return
            except Failed:
                if not tries_left:
                    raise

    def alert(self):
        """Tells a person, once for each order."""
        if self.world.claim("alerted"):
            yield Write(self.options.alert, ALERT)

    def guard_none(self):
        yield from self.steps()

    def guard_lock(self):
        yield LOCK
        yield from self.steps()

    def guard_check_mark(self):
        if not self.world.has("done"):
            yield from self.steps()
            self.world.claim("done")

    def guard_lock_check_mark(self):
        yield LOCK
        yield from self.guard_check_mark()

    def guard_skip_if_locked(self):
        if self.world.try_lock():
            yield from self.guard_check_mark()

    def guard_checkpoints(self):
        def unless_done(step):
            if not self.world.has(f"done-{step.number}"):
                yield from self.step(step)
                self.world.claim(f"done-{step.number}")

        yield LOCK
        yield from self.steps(unless_done)

    def guard_check_mark_failure(self):
        """Marks a failure too, which makes it final."""
        if self.world.has("failed"):
            raise Failed("failed before")
        try:
            yield from self.guard_check_mark()
        except Failed:
            self.world.claim("failed")
            raise

    def guard_mark_first(self):
        if self.world.claim("begun"):
            yield from self.steps()

    def guard_claim_release(self):
        try:
            yield from self.guard_mark_first()
        except Failed:
            self.world.release("begun")
            raise

    def guard_claim_while_running(self):
        if self.world.claim("begun"):
            yield from self.steps()
            self.world.release("begun")

    def guard_claim_error(self):
        if self.world.claim("begun"):
            yield from self.steps()
            self.world.claim("done")
        elif not self.world.has("done"):
            raise Failed("begun before")

    def guard_claim_alert(self):
        yield LOCK
        try:
            yield from self.guard_claim_error()
        except Failed:
            yield from self.alert()

    def guard_claim_alert_unless_killed(self):
        try:
            yield from self.guard_mark_first()
        except Failed:
            yield from self.alert()

    def guard_claim_steps(self):
        """Claims each step that has no stable key, and fails if its outcome is unknown."""

        def at_most_once(step):
            if step.key in ("stable", "hashed", "stored") and step.provider in ("stripe", "square", "resend"):
                yield from self.step(step)
            elif self.world.claim(f"begun-{step.number}"):
                yield from self.step(step)
                self.world.claim(f"done-{step.number}")
            elif not self.world.has(f"done-{step.number}"):
                raise Failed("begun before")

        yield from self.steps(at_most_once)

    def guard_unsure(self):
        """Repeats a step after an error. After a timeout or a crash, it goes on only if it finds the effect."""

        def unless_unsure(step):
            if self.world.has(f"done-{step.number}"):
                return
            if self.world.claim(f"unsure-{step.number}"):
                try:
                    yield from self.step(step)
                except Failed as failure:
                    if failure.outcome != TIMEOUT:
                        self.world.release(f"unsure-{step.number}")
                    raise
            elif step.find == "none" or not self.finds(step):
                raise Failed("unsure")
            self.world.claim(f"done-{step.number}")

        yield LOCK
        yield from self.steps(unless_unsure)

    def guard_restart_if_refused(self):
        """Takes a definite refusal for a reason to begin again."""
        try:
            yield from self.guard_claim_error()
        except Failed as failure:
            if failure.outcome in REFUSALS:
                self.world.release("begun")
            raise

    def guard_resume_if_refused(self):
        def once_unless_refused(step):
            if self.world.claim(f"begun-{step.number}"):
                try:
                    yield from self.step(step)
                except Failed as failure:
                    if failure.outcome in REFUSALS:
                        self.world.release(f"begun-{step.number}")
                    raise
                self.world.claim(f"done-{step.number}")
            elif not self.world.has(f"done-{step.number}"):
                raise Failed("begun before")

        yield from self.steps(once_unless_refused)

    def guard_last_order(self):
        """Remembers only the order that it has finished last."""
        yield LOCK
        if self.world.last_order() != self.world.order:
            if not self.world.claim("unsettled"):
                raise Failed("begun before")
            yield from self.steps()
            self.world.set_last_order()
            self.world.release("unsettled")

    def guard_skip_if_busy(self):
        """Has one lock for all orders."""
        if self.world.try_lock(is_shared=True):
            yield from self.guard_claim_error()

    def guard_fail_if_busy(self):
        if not self.world.try_lock(is_shared=True):
            raise Failed("busy")
        yield from self.guard_claim_error()

    def guard_outbox(self, checks_claim=False):
        """Queues its steps, and sends all that are queued, also those of other orders."""
        yield LOCK
        own, steps = self.world.order, self.options.steps
        if self.world.claim("queued"):
            self.world.enqueue([step.number for step in steps])
        rows = self.world.queue()
        yield TURN
        for self.world.order, number in rows:
            if self.world.dequeue(number) or not checks_claim:
                yield from self.step(steps[number - 1])
                self.world.claim(f"done-{number}")
        self.world.order = own
        if not all(self.world.has(f"done-{step.number}") for step in steps):
            raise Failed("not known to be sent")

    def guard_claimed_outbox(self):
        yield from self.guard_outbox(checks_claim=True)


GUARDS = [name[len("guard_") :].replace("_", "-") for name in vars(Job) if name.startswith("guard_")]
# The guards that share something between orders.
SHARED_GUARDS = ["last-order", "skip-if-busy", "fail-if-busy", "outbox", "claimed-outbox"]
