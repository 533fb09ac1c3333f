"""Runs the crash tests and prints one table: workflow × fault → effects, final state.

    drive.py NODE N8N [--passes N] [--only LETTERS] [--keep] [--write]

The letters are those of README.md, m the guards that are broken on purpose, s the mail that hangs for 600 s. The case l keeps all
processors busy, so it runs only when it is named.
"""

import argparse
import os
import pathlib
import time
import traceback

import cases
import flows
import lab
import mutants
import runner
from cases import crashes, engine
from jobs import ADVISORY, KINDS, Wrong


def variants(originals):
    """Makes the copies that throw, and those that wait for the test."""
    for kind in KINDS.values():
        yield flows.throws(flows.made_from(originals[kind.file], 'before'), kind.node if kind.name != 'order' else 'Look up')
        yield flows.throws(flows.made_from(originals[kind.file], 'after'), 'Receipt')
    yield flows.throws(flows.made_from(originals['sweeper'], 'crash'), 'Any alert?')
    yield flows.throws(flows.made_from(originals['resolve'], 'crash'), 'Send again')
    for path in engine.CHARGING.values():
        yield flows.elsewhere(flows.made_from(originals[engine.FILES[path]], 'elsewhere'))
    for kind in ADVISORY:
        yield flows.waits_for_lock(flows.made_from(originals[kind.file], 'locked'), 'Claimed?')


class Book:
    """Reports what held and what did not, and keeps the rows of the table."""

    def __init__(self):
        self.rows = {}

    def say(self, held, text):
        runner.report(text, held)

    def row(self, letter, workflow, fault, effects, state, seconds):
        told = (str(effects), state)
        before = self.rows.setdefault((letter, workflow, fault), told)
        if told == before:
            self.say(True, f'{letter}  {workflow}, {fault}: {effects}, {state}  [{seconds:.1f} s]')
        else:
            self.say(False, f'{letter}  {workflow}, {fault}: {told}, and {before} in the pass before')

    def table(self):
        """Draws what was measured, by letter and workflow: two worlds are at work, and either may be the first."""
        lines = [('', 'workflow', 'fault', 'effects', 'final state'), ('---',) * 5]
        lines += [(*key, *told) for key, told in sorted(self.rows.items(), key=lambda row: row[0][:2])]
        return ''.join(f'| {" | ".join(line)} |\n' for line in lines)

    def case(self, world, letter, workflow, fault, do):
        began = time.monotonic()
        try:
            effects, state = do(world)
        except Exception as error:
            return self.wrong(letter, workflow, fault, error)
        self.row(letter, workflow, fault, effects, state, time.monotonic() - began)

    def wrong(self, letter, workflow, fault, error):
        self.say(False, f'{letter}  {workflow}, {fault}: {error}')
        if not isinstance(error, (Wrong, lab.Broken)):
            traceback.print_exception(error)

    def several(self, world, letter, fault, do):
        """Runs a case that yields a row for each of several workflows."""
        began = time.monotonic()
        try:
            for workflow, effects, state in do(world):
                self.row(letter, workflow, fault, effects, state, time.monotonic() - began)
                began = time.monotonic()
        except Exception as error:
            self.wrong(letter, 'all', fault, error)


def run_steady(world, book, options):
    slow = engine.SlowMail(world) if 's' in options.only else None
    for number in range(options.passes):
        print(f'-- pass {number + 1} of {options.passes}', flush=True)
        for letter, *case in cases.steady():
            if letter in options.only:
                book.case(world, letter, *case)
        if number == 0 and 'm' in options.only:
            print('-- guards broken on purpose: each must turn its case red', flush=True)
            for mutant in mutants.ALL:
                mutant.try_on(world, book)
    if slow:
        book.case(world, 'f', 'n8n: Retry On Fail', SLOW, slow.end)


def run_killed(world, book, options):
    for _ in range(options.passes):
        for letter, fault, do in crashes.kills():
            if letter in options.only:
                book.several(world, letter, fault, do)


def run_world(world, steps, book, options):
    try:
        world.prepare()
        for step in steps:
            step(world, book, options)
    except Exception as error:
        book.wrong('-', 'the lab', 'setting up', error)


PAGE = pathlib.Path(__file__).parent / 'README.md'
BEGIN, END = '<!-- measured -->\n', '<!-- end -->\n'


SLOW = 'a mail that hangs, 600 s'


def compare(book, write, letters):
    """Holds the page's table to what was measured, or writes it anew."""
    head, rest = PAGE.read_text().split(BEGIN)
    table, tail = rest.split(END)
    if write and set('abcdefghijks') <= set(letters):
        PAGE.write_text(head + BEGIN + book.table() + END + tail)
        return book.say(True, 'the table of README.md is written')
    kept = [row for row in table.splitlines()[2:] if ('s' if SLOW in row else row.split()[1]) in letters]
    measured = [row for row in book.table().splitlines()[2:] if row.split()[1] != 'l']
    differences = sorted(set(kept) ^ set(measured))
    runner.report('the table of README.md is what was measured', not differences, f'{differences}; --write writes it anew with SUITE_FULL=1')


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('node', type=pathlib.Path)
    parser.add_argument('n8n')
    parser.add_argument('--passes', type=int, default=2 if runner.IS_FULL else 1)
    parser.add_argument('--only', default='abcdefghijkms' if runner.IS_FULL else 'bdej')
    parser.add_argument('--keep', action='store_true', help='keep the logs and say where they are')
    parser.add_argument('--write', action='store_true', help='write the table of README.md anew')
    options = parser.parse_args()
    book = Book()
    began = time.monotonic()
    originals = lab.workflows()
    flows.unscheduled(originals['sweeper'])
    tests = flows.of_tests()
    scheduled = flows.every_second(flows.made_from(lab.workflows()['sweeper'], 'schedule'))
    trigger = tests.pop('stripe-trigger')
    retried = flows.made_from(tests['services'], 'retry')
    flows.node(retried, 'Google Sheets').update(retryOnFail=True, maxTries=3, waitBetweenTries=1000)
    everything = [*originals.values(), *tests.values(), retried]
    if set(options.only) - set('bdej'):
        everything += variants(originals)
    if 'm' in options.only:
        everything += [mutant.made(originals) for mutant in mutants.ALL]
    with lab.Lab(os.environ['SUITE_BIN'], options.node, options.n8n, options.keep) as here:
        steady = lab.World(here, 'steady', everything, asleep={'stripe-trigger': trigger, 'scheduled': scheduled}, has_stock_node='l' in options.only)
        worlds = {steady: [run_steady, run_killed]}
        # A second n8n is worth its start only for the kill that waits 70 seconds.
        if 'f' in options.only:
            worlds = {steady: [run_steady], lab.World(here, 'killed', [*originals.values(), tests['wait']]): [run_killed]}
        runner.in_parallel(lambda world: run_world(world, worlds[world], book, options), worlds, len(worlds))
    if options.only != 'l':
        compare(book, options.write, options.only)
    print(f'took {time.monotonic() - began:.0f} s')
    runner.finish()


if __name__ == '__main__':
    main()
