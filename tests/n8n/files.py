"""`ackdrop drill workflow.json`: each drill starts an n8n of its own. Prints a line a case.

Arguments: the binary, the folder of an installed n8n, and the names of the cases if not all are wanted.
"""

import json
import os
import pathlib
import select
import signal
import socket
import subprocess
import sys
import tempfile

import lab
from cases.drills import NAIVE, NAIVE_SAYS, findings, name, scenarios
from ports import free_port
from runner import IS_FULL, check, finish

HERE = pathlib.Path(__file__).parent
LAB_1 = HERE.parent.parent / 'docker/n8n/workflows/1-naive.json'
ORDER = '{"order": "{run}", "amount": 1099, "email": "b@example.com"}'


def expect(what, real, wanted):
    if real != wanted:
        raise AssertionError(f'{what}: {real}, not {wanted}')


def expect_verdict(code, report, *wanted):
    expect(f'exit code and verdict, with {findings(report)}', (code, report['verdict']), wanted)


def node(name, kind, version, parameters):
    return {'name': name, 'type': f'n8n-nodes-base.{kind}', 'typeVersion': version, 'position': [0, 0], 'parameters': parameters}


def chain(*steps):
    """Makes a workflow that runs these nodes one after another behind a webhook."""
    nodes = [node('Start', 'webhook', 2, {'httpMethod': 'POST', 'path': 'order', 'responseMode': 'lastNode'}), *steps]
    return {'nodes': nodes, 'connections': {one['name']: {'main': [[{'node': after['name']}]]} for one, after in zip(nodes, steps, strict=False)}}


class Drills:
    """Runs drills that find n8n where an earlier drill would have installed it."""

    def __init__(self, binary, installed, folder):
        self.binary, self.installed, self.folder = binary, pathlib.Path(installed), pathlib.Path(folder)
        kept = self.folder / 'ackdrop'
        kept.mkdir()
        (kept / 'n8n-2.41.1').symlink_to(installed)
        self.env = {'PATH': os.environ['PATH'], 'HOME': folder, 'TMPDIR': folder, 'XDG_CACHE_HOME': folder}

    def command(self, file, *more):
        return [self.binary, 'drill', file, '--n8n', '2.41.1', *more]

    def run(self, file, *more):
        """Gives the exit code, the report, and how often each call happened in each cell."""
        done = subprocess.run(self.command(file, '--json', *more), env=self.env, capture_output=True, text=True, timeout=600)
        if not done.stdout:
            raise AssertionError(done.stderr)
        report = json.loads(done.stdout)
        return done.returncode, report, {name(cell): cell['counts'] for cell in report['cells']}

    def lab_1(self):
        """has the table that it has by URL, names its nodes, and calls nobody but the services"""
        port = free_port()
        serve = [self.binary, 'serve', '--http', f'127.0.0.1:{port}', '--https', 'off', '--smtp', f'127.0.0.1:{free_port()}', '--smtps', 'off', '--stand-in']
        suite = subprocess.Popen(serve, env=self.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
        try:
            url = f'http://127.0.0.1:{port}'
            lab.until('ackdrop', lambda: lab.ask(url + '/_ready')[0] == 200)
            code, report, table = self.run(LAB_1, '-d', ORDER, '--url', url, *scenarios(NAIVE))
            stats = lab.ask(url + '/_stats')[1]
        finally:
            lab.end(suite)
        expect('the table', {scenario: table.get(scenario) for scenario in NAIVE}, NAIVE)
        expect_verdict(code, report, 1, 'duplicate')
        expect('the sentence', report['sentence'][:len(NAIVE_SAYS)], NAIVE_SAYS)
        expect('the nodes', [call['node'] for call in report['calls']], ['Charge', 'Mail'])
        expect('changes and version', report['n8n'], {'version': '2.41.1', 'changes': []})
        called = sorted(provider for provider, counts in stats['providers'].items() if counts['received'])
        expect('who was called', (called, stats['refused_hosts']), (['smtp', 'stripe'], {}))

    def sheet(self):
        """writes a row twice with Retry On Fail, and once without"""
        file = HERE / 'files/sheet.json'
        code, report, table = self.run(file, '--only', '1:no-answer')
        expect('with Retry On Fail', table, {'1:no-answer': [2]})
        expect_verdict(code, report, 1, 'duplicate')
        if 'Add row: turn Retry On Fail off' not in report['reasons'][0]['change']:
            raise AssertionError(f'the hint does not name the node: {report["reasons"]}')
        once = self.folder / 'once.json'
        once.write_text(file.read_text().replace('"retryOnFail": true', '"retryOnFail": false'))
        code, report, table = self.run(once, '--only', '1:no-answer')
        expect('without it', table, {'1:no-answer': [1]})
        expect_verdict(code, report, 0, 'safe')

    def agent(self):
        """sends a mail twice, because its model calls the tool again that seemed to fail"""
        code, report, table = self.run(HERE / 'files/agent.json', '--only', '2:no-answer')
        expect_verdict(code, report, 1, 'duplicate')
        expect('the mail', table['2:no-answer'][1], 2)
        expect('the node', report['calls'][1]['node'], 'Send mail')
        if 'the model reads the error' not in report['reasons'][0]['why']:
            raise AssertionError(f'the reason is another one: {report["reasons"]}')

    def guarded(self):
        """says which fork it forced, and that the verdict depends on it; as it is, it reaches no write"""
        file, badge = HERE / 'files/guarded.json', self.folder / 'badge.svg'
        code, report, _ = self.run(file, '--only', '1:no-answer', '--badge', badge)
        expect_verdict(code, report, 2, 'inconclusive')
        expect('the change', [(change['node'], change['may_be_guard']) for change in report['n8n']['changes']], [('Is new?', True)])
        if 'inconclusive' not in badge.read_text():
            raise AssertionError(badge.read_text())
        self.refused(file, 'it reaches none of its writes, and ends at Is new?', '--no-mending')

    def database(self):
        """needs the owner's database, and says for which node"""
        self.refused(LAB_1.with_name('4-mail.json'), '"Claim" needs a server of the kind postgres', '-d', ORDER)

    def settings(self):
        """takes $env from a flag, names no sample as a recipient, and says first that a node reads one that does not exist"""
        def post(name, url):
            return node(name, 'httpRequest', 4.2, {'method': 'POST', 'url': url, 'options': {}})
        missing = {'assignments': {'assignments': [{'id': '1', 'name': 'to', 'type': 'string', 'value': "={{ $('Gone').item.json.to }}"}]}}
        steps = post('Own', '={{ $env.SHOP_URL }}/orders'), post('Computed', "={{ $('Start').item.json.body.url }}")
        file = self.folder / 'settings.json'
        file.write_text(json.dumps(chain(node('Prepare', 'set', 3.4, missing), *steps)))
        _, report, _ = self.run(file, '--env', 'SHOP_URL=https://shop.example', '--only', '2:no-answer')
        broken = 'The workflow is broken: "Prepare" reads the node "Gone", which does not exist.'
        expect('the sentence', report['sentence'], f'{broken} One event can be sent to shop.example twice and sent to a computed URL twice.')
        expect('the sample in a finding', [one['title'] for one in report['findings'] if 'files.example' in one['title'] + one['why']], [])
        self.refused(file, 'that variable sets up n8n', '--env', 'https_proxy=')

    def template(self):
        """reads a template in UTF-16, gives the webhook its header and its number, and prints odd names as text"""
        name = 'Mail\x1b[31m\n'
        subject = "={{ $json.headers['x-shop'] }} {{ typeof $json.body.id }} {{ $json.body.id }}"
        mail = node(name, 'emailSend', 2.1, {'fromEmail': 'a@example.com', 'toEmail': 'b@example.com', 'subject': subject, 'html': 'Thanks'})
        wait = node('Wait\x1b]0;title\x07', 'wait', 1.1, {'amount': 1, 'unit': 'hours'})
        file = self.folder / 'template.JSON'
        file.write_text(json.dumps({'workflow': {'nodes': [{'name': mail['type']}], 'workflow': chain(wait, mail)}}), encoding='utf-16')
        command = self.command(file, '-d', '{"id": {run}}', '-H', 'X-Shop: berlin', '--only', '1:no-answer')
        done = subprocess.run(command, env=self.env, capture_output=True, text=True, timeout=600)
        said = done.stdout + done.stderr
        expect(f'the exit code, with {said}', done.returncode, 1)
        if '"berlin number"' not in done.stdout or '\x1b' in said or '\\u{1b}]0;title' not in done.stderr:
            raise AssertionError(said)

    def endless(self):
        """stops a run after 1,000 calls, which ignore the proxy of their node"""
        many = node('Many', 'code', 2, {'jsCode': 'return Array.from({length: 100}, (_, i) => ({json: {i}}))'})
        flow = chain(many, node('Post', 'httpRequest', 4.2, {'method': 'POST', 'url': 'http://shop.example/items', 'options': {'proxy': 'http://127.0.7.9:9'}}))
        flow['connections']['Post'] = flow['connections']['Start']
        file = self.folder / 'endless.json'
        file.write_text(json.dumps(flow))
        self.refused(file, 'it made more than 1000 calls in one run', '--no-mending')

    def blocked(self):
        """cannot connect to a mail port, and says so"""
        with socket.create_server(('127.0.7.9', 2587)) as real:
            real.setblocking(False)
            own = self.folder / 'credential.json'
            own.write_text(json.dumps({'type': 'postgres', 'data': {'host': '127.0.7.9', 'port': 2587, 'user': 'a', 'password': 'b'}}))
            self.refused(LAB_1.with_name('4-mail.json'), 'A direct connection to 127.0.7.9:2587 was blocked', '-d', ORDER, '--credentials', own, '--no-mending')
            expect('connections to the real service', select.select([real], [], [], 0)[0], [])

    def broken(self):
        """is not drilled in a kept n8n that lacks SQLite"""
        cache = self.folder / 'broken'
        programs = cache / 'ackdrop/n8n-2.41.1/node_modules/.bin'
        programs.mkdir(parents=True)
        (programs / 'n8n').touch()
        (programs / 'node').symlink_to(self.installed / 'node_modules/node/bin/node')
        # Without npm, the drill ends where it would install n8n again.
        env = {**self.env, 'XDG_CACHE_HOME': str(cache), 'PATH': str(cache)}
        done = subprocess.run(self.command(LAB_1), env=env, capture_output=True, text=True, timeout=600)
        if 'is broken: its Node cannot load SQLite' not in done.stderr or 'nor `npm`' not in done.stderr:
            raise AssertionError(done.stderr)

    def empty_cache(self):
        """is drilled in an n8n that npm installs into an empty cache"""
        # npm keeps the settings of this machine, such as its registry.
        env = {**os.environ, 'XDG_CACHE_HOME': str(self.folder / 'empty')}
        version = subprocess.run(['npm', '--version'], env=env, capture_output=True, text=True).stdout
        expect('the version of npm', version.strip(), env['NPM_VERSION'])
        command = self.command(HERE / 'files/sheet.json', '--only', '1:no-answer')
        for installs in (True, False):
            done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=2400)
            expect(f'exit code and whether it installs, with {done.stderr}', (done.returncode, 'Installing n8n' in done.stderr), (1, installs))

    def refused(self, file, why, *more):
        done = subprocess.run(self.command(file, *more), env=self.env, capture_output=True, text=True, timeout=600)
        expect('exit code', done.returncode, 2)
        if why not in done.stderr:
            raise AssertionError(f'{why!r} is not in: {done.stderr}')

    def killed(self):
        """leaves nothing behind when it is killed in the middle of a folder"""
        drill = subprocess.Popen(self.command(HERE / 'files'), env=self.env, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        while 'with something going wrong' not in (line := drill.stderr.readline()):
            if not line:
                raise AssertionError('it ended before it was killed')
        if not self.left():
            raise AssertionError('n8n cannot be seen, so this case proves nothing')
        drill.send_signal(signal.SIGKILL)
        drill.wait()
        lab.until('the end of all processes and the removal of their folder', lambda: not self.left() and not list(self.folder.glob('ackdrop-n8n.*')), patience=30)

    def left(self):
        """Finds processes that run in a folder of a throwaway n8n."""
        found = []
        for process in pathlib.Path('/proc').glob('[0-9]*'):
            try:
                folder = os.readlink(process / 'cwd')
            except OSError:
                continue
            if folder.startswith(f'{self.folder}/ackdrop-n8n.'):
                found.append(process.name)
        return found


def main():
    with tempfile.TemporaryDirectory(prefix='ackdrop-files.') as folder:
        drills = Drills(*sys.argv[1:3], folder)
        more = ('endless', 'lab_1', 'sheet', 'agent', 'guarded', 'database', 'settings', 'blocked', 'killed') if IS_FULL else ()
        for chosen in sys.argv[3:] or ('template', 'broken', *more):
            case = getattr(drills, chosen)
            check(f'a workflow file {chosen}: {case.__doc__}', case)
    finish()


if __name__ == '__main__':
    main()
