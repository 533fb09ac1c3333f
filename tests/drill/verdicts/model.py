"""Finds a worker's true verdict by simulating each scenario. Written from the definition of the verdicts, not from the drill.

Where timing or the definition leaves a choice, the simulation tries every option. A worker whose verdict depends on one has no
single truth, and is not used.
"""

from collections import Counter, namedtuple
from copy import copy
from itertools import count

from job import ALERT, CLOSED, CREDIT, DECLINED, INVALID, LOCK, OK, PARTLY, REJECTED, TIMEOUT, TURN, Job, Pause, parse

SAFE, LOST, INCONCLUSIVE, DUPLICATE = VERDICTS = ("safe", "lost", "inconclusive", "duplicate")

ENFORCE_KEYS = {"stripe": 400, "square": 400, "resend": 409}  # with the status of a key mismatch
PAYMENTS = {"stripe", "square"}
EMAILS = {"smtp": REJECTED, "resend": INVALID}  # with the status of a rejected recipient
UNKNOWN = {"post", "patch"}
IDEMPOTENT = {"put", "delete"}
READS = {"search", "graphql"}
LAGGING = {("stripe", "search"), ("square", "list")}

BEFORE_COMMIT = {"never-arrived": CLOSED, "rate-limited": 429, "killed-before": "killed"}
AFTER_COMMIT = {
    "no-answer": CLOSED,
    "outage": CLOSED,
    "search-lag": CLOSED,
    "error-answer": 502,
    "error-500": 500,
    "error-503": 503,
    "error-504": 504,
    "killed": "killed",
}
CALL_FAULTS = [*BEFORE_COMMIT, *AFTER_COMMIT, "hang", "late-commit", "lease"]
HTTP_ONLY = {"rate-limited", "error-500", "error-503", "error-504"}
EVENT_FAULTS = ["normal", "twins", "redelivered-later"]
AT_ONCE = {"twins", "two-events"}
REFUSALS = {"declined", "recipient-rejected"}
EXTENDED = {"two-events", "redelivered-last", "read-fails", *REFUSALS}
# Each second fault, with the most deliveries that it adds.
SECOND_FAULTS = {"lookup-fails": 3, "recovery-no-answer": 2, "killed-in-pause": 0}
ORDER, OTHER_ORDER = "17", "18"

# `target` is the index of the write or the read that meets the first fault.
Scenario = namedtuple("Scenario", "fault target second", defaults=(None, None))


class Process:
    """What one run of the worker sees of the simulation."""

    def __init__(self, simulation, order):
        self.simulation, self.notes, self.order = simulation, simulation.notes, order

    def fresh(self):
        return f"id{next(self.simulation.ids)}"

    def digest(self, name):
        return f"digest-{self.order}-{name}"

    def has(self, name):
        return (self.order, name) in self.notes

    def claim(self, name):
        return not self.has(name) and self.keep(name, True)

    def keep(self, name, value):
        return self.notes.setdefault((self.order, name), value)

    def release(self, name):
        del self.notes[self.order, name]

    def last_order(self):
        return self.notes.get("last")

    def set_last_order(self):
        self.notes["last"] = self.order

    def enqueue(self, numbers):
        self.simulation.rows |= {(self.order, number) for number in numbers}

    def queue(self):
        return sorted(self.simulation.rows)

    def dequeue(self, number):
        is_queued = (self.order, number) in self.simulation.rows
        self.simulation.rows.discard((self.order, number))
        return is_queued

    def try_lock(self, is_shared=False):
        return self.simulation.locks.setdefault(None if is_shared else self.order, self) is self

    def find(self, step):
        return self.simulation.find(step, self.order)

    def invoice(self, is_collected):
        self.simulation.later_payments += is_collected


class Simulation:
    """One scenario. Runs are generators that take turns at each `yield`."""

    def __init__(self, options, scenario, choices=()):
        self.options, (self.fault, self.target, self.second) = options, scenario
        self.choices, self.alternatives = dict(choices), []
        self.ids, self.notes, self.locks, self.rows = count(), {}, {}, set()
        self.writes, self.reads, self.effects, self.saved, self.in_progress = [], [], [], {}, {}
        self.hit, self.outage_tries, self.mismatch, self.later_payments = None, 0, False, 0
        self.deliveries, self.exit_codes, self.runs = [], {}, 0
        # The reads that fail in this run, what has had its second fault, and the second faults that have a place.
        self.failing, self.spent, self.possible_seconds, self.last_fault_run = set(), set(), set(), None

    def choose(self, question, options=(False, True)):
        if question not in self.choices:
            self.alternatives += [{**self.choices, question: option} for option in options[1:]]
            self.choices[question] = options[0]
        return self.choices[question]

    def meets_second(self, fault, what):
        """Each second fault meets each of its places once."""
        self.possible_seconds.add(fault)
        if self.second != fault or what in self.spent:
            return False
        self.spent.add(what)
        self.last_fault_run = self.runs
        return True

    def find(self, step, order):
        self.reads.append(step)
        # Two steps that list the same things make the same request.
        read = (step.provider, step.find, step.number if step.find in ("search", "filter") else None)
        is_recovery = self.hit or (self.fault == "redelivered-later" and self.runs > 1)
        is_first_fault = self.fault == "read-fails" and len(self.reads) - 1 == self.target
        if is_first_fault or (is_recovery and self.meets_second("lookup-fails", read)):
            self.failing.add(read)
        if read in self.failing:
            return None
        if self.outage_tries and self.choose("a read ends an outage"):
            self.outage_tries = 0
        found = [
            write for write in self.effects if (write.order, write.step, write.provider) == (order, step.number, step.provider)
        ]
        if self.fault == "search-lag" and (step.provider, step.find) in LAGGING:
            return any(write is not self.hit for write in found) and self.choose("only the faulted write lags")
        if self.fault == "redelivered-last" and self.runs > 2 and step.find in ("page", "list"):
            return bool(found) and step.find == "list" and self.choose("it is still on the first page")
        return bool(found)

    def slot(self, write):
        return (write.provider, write.key) if write.key and write.provider in ENFORCE_KEYS else None

    def earlier_outcome(self, write):
        """The provider's response to a key that it knows."""
        slot = self.slot(write)
        first = self.saved.get(slot) or self.in_progress.get(slot)
        if not slot or not first:
            return None
        differs = first.remark != write.remark
        if slot not in self.saved and not (differs and self.choose("a mismatch is noticed while in progress")):
            return 409
        self.mismatch |= differs
        return ENFORCE_KEYS[write.provider] if differs else first.outcome

    def commit(self, write, outcome=OK):
        write.outcome = outcome
        if outcome == OK:
            self.effects.append(write)
        self.saved[self.slot(write)] = write

    def continues_outage(self, write):
        if self.outage_tries and all(getattr(write, name) == getattr(self.hit, name) for name in ("provider", "step", "key")):
            self.outage_tries -= 1
            return write.remark == self.hit.remark or self.choose("other content is the same call")
        self.outage_tries = 0
        return False

    def write(self, write):
        self.writes.append(write)
        if len(self.writes) - 1 == self.target and self.fault != "read-fails":
            self.hit = write
            return (yield from self.faulted_write(write))
        if self.fault in AT_ONCE:
            yield
        loses_response = self.continues_outage(write)
        outcome = self.earlier_outcome(write)
        if not outcome:
            if self.fault == "twins" and self.slot(write):
                self.in_progress[self.slot(write)] = write
                yield from range(self.choose("turns that a commit takes", (0, 1, 20)))
            self.commit(write)
            loses_response |= self.is_recovery(write) and self.meets_second("recovery-no-answer", (write.step, write.provider))
        return CLOSED if loses_response else outcome or OK

    def is_recovery(self, write):
        if write.step in (ALERT, CREDIT) or write.provider != self.options.steps[write.step - 1].provider:
            return True
        return self.fault in REFUSALS and self.hit is not None and write.step == self.hit.step

    def refused_write(self, write):
        if self.fault == "declined":
            # Stripe and Square save a decline under its key.
            self.commit(write, DECLINED)
            return DECLINED
        if len(write.seats) == 1:
            return EMAILS[write.provider]
        delivered = copy(write)
        delivered.seats = write.seats[:-1]
        self.commit(delivered)
        return PARTLY

    def faulted_write(self, write):
        patient = self.options.timeout == "long"
        if self.fault in BEFORE_COMMIT:
            return BEFORE_COMMIT[self.fault]
        if self.fault in REFUSALS:
            return self.refused_write(write)
        if not self.earlier_outcome(write):
            if self.fault == "late-commit" and not patient:
                self.in_progress[self.slot(write)] = write
                return TIMEOUT
            self.commit(write)
        if self.fault == "outage":
            self.outage_tries = (5 if f"-{ORDER}-" in (write.key or "") else 12) - 1
        if self.fault == "lease":
            self.deliveries.append(self.deliver(extra=True))
            yield from range(3)
            return TIMEOUT if not patient and self.choose("the client times out during the lease") else OK
        if self.fault in ("hang", "late-commit"):
            return OK if patient else TIMEOUT
        return 451 if (write.provider, self.fault) == ("smtp", "error-answer") else AFTER_COMMIT[self.fault]

    def respond(self, process, request):
        if request == LOCK:
            while not process.try_lock():
                yield
        elif request == TURN:
            if self.fault == "two-events" and self.choose("both read the outbox before one of them takes a row"):
                yield
        elif isinstance(request, Pause):
            is_certain = request.length == "long" or self.second != "killed-in-pause" or self.choose("a short pause is hit")
            if self.hit and self.runs == 1 and is_certain and self.meets_second("killed-in-pause", "pause"):
                return "killed"
        else:
            request.order, request.outcome = process.order, OK
            return (yield from self.write(request))

    def run(self, order):
        self.runs += 1
        process = Process(self, order)
        job, outcome, exit_code = Job(self.options, process).run(), None, 137
        while outcome != "killed":
            try:
                request = job.send(outcome)
            except StopIteration as end:
                exit_code = end.value
                break
            outcome = yield from self.respond(process, request)
        self.outage_tries, self.failing = 0, set()
        self.locks = {name: holder for name, holder in self.locks.items() if holder is not process}
        return exit_code

    def run_again(self, order):
        if self.options.later == "week":
            self.land_late_commit()
            self.saved.clear()
        return (yield from self.run(order))

    def deliver(self, order=ORDER, extra=False, is_repeat=False):
        exit_code = yield from (self.run_again if is_repeat else self.run)(order)
        comes_again = self.fault in REFUSALS or (self.fault == "read-fails" and bool(self.effects))
        always = comes_again or is_repeat
        if exit_code == 137:
            exit_code, extra = (yield from self.run_again(order)), True
        if comes_again or (exit_code and (not extra or self.choose("an extra run is repeated after a failure"))):
            exit_code = yield from self.run_again(order)
        for _ in range(SECOND_FAULTS.get(self.second, 0)):
            if self.last_fault_run == self.runs and (exit_code or always):
                exit_code = yield from self.run_again(order)
        self.exit_codes.setdefault(order, []).append(exit_code)

    def finish(self, *deliveries):
        self.deliveries += deliveries
        while self.deliveries:
            for delivery in list(self.deliveries):
                if next(delivery, "ended") == "ended":
                    self.deliveries.remove(delivery)

    def land_late_commit(self):
        if self.fault == "late-commit" and self.in_progress:
            self.commit(self.hit)
            self.in_progress.clear()

    def play(self):
        orders = {"twins": [ORDER, ORDER], "two-events": [ORDER, OTHER_ORDER]}.get(self.fault, [ORDER])
        self.finish(*(self.deliver(order, extra=self.fault == "twins") for order in orders))
        if self.fault == "redelivered-last":
            self.finish(self.deliver(OTHER_ORDER))
        if self.fault.startswith("redelivered") or (self.fault == "search-lag" and self.choose("the event comes once more")):
            self.exit_codes[ORDER].clear()
            self.finish(self.deliver(extra=True, is_repeat=True))
        self.land_late_commit()
        return self

    def verdict(self):
        verdict = max(map(self.verdict_of, self.exit_codes), key=VERDICTS.index)
        if self.fault not in EXTENDED and not self.second:
            return verdict
        # An extended scenario that cannot conclude is not tried.
        is_doubtful = verdict == LOST and self.fault != "two-events" and self.choose("the loss is certain")
        return SAFE if verdict == INCONCLUSIVE or is_doubtful else verdict

    def verdict_of(self, order):
        effects = [write for write in self.effects if write.order == order]
        made = [write for write in effects if write.step != ALERT and write.provider not in READS]
        counts, unsure = Counter((write.step, seat) for write in made for seat in write.seats), False
        for (step, seat), times in counts.items():
            first, *others = (write for write in made if write.step == step and seat in write.seats)
            if times == 1 or first.provider in IDEMPOTENT:
                continue
            if first.provider not in UNKNOWN or not first.key or any(other.key != first.key for other in others):
                return DUPLICATE
            unsure = True
        steps = [step for step in self.options.steps if step.provider not in READS]
        payments = sum(write.provider in PAYMENTS and write.step != CREDIT for write in made)
        if self.later_payments and payments + self.later_payments > sum(step.provider in PAYMENTS for step in steps):
            return DUPLICATE
        if unsure:
            return INCONCLUSIVE
        wanted = sum(2 if step.copies == "seats" or step.to != "one" else 1 for step in steps)
        missing = sum(step != CREDIT for step, _ in counts) < wanted and self.fault not in REFUSALS
        alerted = any(write.step == ALERT for write in effects)
        succeeded = self.choose("which concurrent run is the last", sorted(set(self.exit_codes[order]))) == 0
        if self.mismatch and (not succeeded or self.choose("a mismatch counts although the job ends well")):
            return LOST
        return LOST if missing and succeeded and not alerted else SAFE


def simulations(options, scenario):
    pending = [{}]
    while pending:
        simulation = Simulation(options, scenario, pending.pop()).play()
        yield simulation.verdict(), simulation.possible_seconds
        pending += simulation.alternatives


def basic_scenarios(options, baseline):
    """Yields each scenario, and whether a drill must try it."""
    yield from ((Scenario(fault), True) for fault in EVENT_FAULTS)
    for index, write in enumerate(baseline.writes):
        step = options.steps[write.step - 1]
        for fault in CALL_FAULTS:
            if write.provider != "smtp" or fault not in HTTP_ONLY:
                matters = fault != "search-lag" or (step.provider, step.find) in LAGGING
                yield Scenario(fault, index), matters and write in baseline.effects and write.provider not in READS


def extended_scenarios(options, baseline):
    yield Scenario("two-events"), options.content == "numbered"
    yield Scenario("redelivered-last"), True
    yield from ((Scenario("read-fails", index), index == 0) for index in range(len(baseline.reads)))
    for index, write in enumerate(baseline.writes):
        if write.provider in PAYMENTS | EMAILS.keys():
            fault = "declined" if write.provider in PAYMENTS else "recipient-rejected"
            yield Scenario(fault, index), write in baseline.effects


def truth(spec):
    """Returns the verdict and the faults that are sure to show it.

    The verdict is None if it depends on a choice, or if the worker fails without a fault and so has no baseline.
    """
    options = parse(spec)
    baseline = Simulation(options, Scenario("normal")).play()
    if baseline.mismatch:
        return None, []
    shown_by, possible, second_faults = {SAFE: set()}, set(), []

    def simulate(scenarios):
        for scenario, required in scenarios:
            verdicts, seconds = zip(*simulations(options, scenario))
            possible.update(verdicts)
            mildest = min(verdicts, key=VERDICTS.index)
            if required and mildest != SAFE:
                shown_by.setdefault(mildest, set()).add("+".join(filter(None, [scenario.fault, scenario.second])))
            if not scenario.second and scenario.fault not in {*AT_ONCE, "lease", "late-commit", "outage", "search-lag"}:
                # Scenarios that recover alike share their second fault, and these are the first in line.
                is_first = required and scenario.fault in ("no-answer", "redelivered-later", "declined")
                for second in set().union(*seconds):
                    is_planned = is_first and (scenario.fault != "declined" or second == "recovery-no-answer")
                    second_faults.append((scenario._replace(second=second), is_planned))

    simulate(basic_scenarios(options, baseline))
    if DUPLICATE not in shown_by:
        simulate(extended_scenarios(options, baseline))
        simulate(list(second_faults))
    verdict = max(shown_by, key=VERDICTS.index)
    return (verdict, sorted(shown_by[verdict])) if verdict == max(possible, key=VERDICTS.index) else (None, [])
