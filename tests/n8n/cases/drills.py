"""j. `ackdrop drill` by URL: the counts and the verdict of a workflow that doubles, and of one that does not."""

import json
import os
import subprocess
from functools import partial

from jobs import ORDER, Wrong, expect, fresh
from runner import IS_FULL

ONCE, CHARGED, MAILED = [1, 1], [2, 1], [1, 2]
# How often charge and mail happened, by cell: the fault hit the call with this number.
NAIVE = {
    '1:never-arrived': ONCE, '1:no-answer': CHARGED, '1:error-answer': CHARGED,
    '2:never-arrived': ONCE, '2:no-answer': MAILED, '2:error-answer': MAILED, 'twins': [2, 2],
}
# An email that never left waits for the sweeper, which alerts a person. Without the sweeper it is lost.
MAIL = {'1:never-arrived': [0], '1:no-answer': [1], '1:error-answer': [1], 'twins': [1]}
# A whole drill finds more than two charges: `search-lag` has both a retry and a redelivery.
NAIVE_SAYS = 'One order can be charged ' + ('' if IS_FULL else 'twice and emailed twice.')


def cases():
    yield 'j', '1 naive ✗', '`ackdrop drill`', partial(drilled, path='naive', table=NAIVE, verdict='duplicate', says=NAIVE_SAYS)
    yield 'j', '4 mail', '`ackdrop drill`', partial(drilled, path='mail', table=MAIL, verdict='lost', says='The work for one order can be lost. Nothing happened twice.')
    yield 'j', '4 mail', '`ackdrop drill --sweep`', partial(drilled, path='mail', table={'1:never-arrived': [0]}, verdict='safe', says='Nothing happened twice to one order in ', sweeps=True)


def drilled(world, path, table, verdict, says, sweeps=False):
    fresh(world)
    event = json.dumps({**ORDER, 'order': '{run}'})
    command = [world.lab.binary, 'drill', world.hook(path), '-d', event, '--url', world.lab.url, '--scope', world.name, '--json', *scenarios(table)]
    if sweeps:
        command += ['--sweep', f"POST {world.hook('sweep')}", '--quiet=1s']
    env = {name: value for name, value in os.environ.items() if not name.startswith('ACKDROP_')}
    done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=600)
    if not done.stdout:
        raise Wrong(done.stderr)
    result = json.loads(done.stdout)
    code = int(verdict == 'duplicate')
    expect('the table', {name(cell): cell['counts'] for cell in result['cells'] if name(cell) in table}, table)
    expect(f'exit code and verdict, with {findings(result)}', (done.returncode, result['verdict']), (code, verdict))
    expect('the sentence', result['sentence'][:len(says)], says)
    return f'at most {max(map(max, table.values()))}', f'{verdict}, exit code {code}'


def scenarios(table):
    """Returns the flags for the scenarios of a table, or with SUITE_FULL for a whole drill."""
    return ['--hold-limit=1s'] if IS_FULL else [f'--only={scenario}' for scenario in table]


def findings(report):
    return [(finding['title'], finding['why'], finding['scenarios']) for finding in report['findings']]


def name(cell):
    return f"{cell['call']}:{cell['fault']}" if cell['call'] else cell['fault']
