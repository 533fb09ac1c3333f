// Drills: starts one and shows its result. The server judges it and writes the report's sentences, so they agree with `ackdrop drill`.

import { get, hasToken, root, save, scope, send } from './api.js';
import { code, doing, h, paint } from './dom.js';
import { printable } from './text.js';
import { count } from './words.js';

/** The label of each verdict, above the report's sentence. */
const VERDICTS = { duplicate: '✗ Duplicate', inconclusive: '? Inconclusive', lost: '! Lost work', safe: '✓ Safe' };
const EXAMPLE = '{"order": "{run}", "email": "b@example.com"}';
const POLL = 700;

/** Makes the view. */
export function drills() {
  const head = h('div', { class: 'first', 'aria-live': 'polite' });
  const [bar, result, others] = [h('div', { class: 'bar' }), h('div'), h('section', { class: 'earlier' })];
  const notice = tokenNotice();
  const form = setup(async (values) => {
    const { id } = await send('POST', '/_drills', values);
    location.hash = `drills/${id}`;
    await show(id);
    document.getElementById('stop')?.focus();
  });
  // The report is a page of its own, which a browser asks for without the token.
  result.addEventListener('click', (event) => {
    const link = event.target.closest('a[target]');
    if (link && hasToken()) doing(() => save(link.pathname, 'drill.html'))(event);
  });
  let [wanted, known, timer] = ['', undefined, undefined];

  async function show(id) {
    const { drills, needs_token: needsToken } = await get('/_drills');
    notice.hidden = !needsToken;
    form.disable(needsToken);
    const drill = drills.find((each) => each.id === id) ?? drills.at(-1);
    const state = `${drill?.id} ${drill?.state}`;
    if (state !== known) form.turn(drill);
    known = state;
    paint(head, [state, drill?.error, drill?.result?.sentence, drill?.seconds], () => sentence(drill));
    paint(bar, state, () => running(drill) && stopButton(drill));
    // What a failed drill counted before its error is no verdict.
    const hasResult = drill?.result && drill.state !== 'failed';
    paint(result, drill, () => hasResult && [running(drill) && progress(drill.result), table(drill), !running(drill) && details(drill)]);
    paint(others, [drills, drill?.id], () => drills.length > 1 && earlier(drills, drill));
    // A run that is over makes no event.
    if (running(drill)) timer ??= setTimeout(() => ((timer = undefined), document.dispatchEvent(new Event('changed'))), POLL);
  }

  return {
    elements: [head, bar, result, notice, form.element, others],
    open: (id) => (wanted = id),
    refresh: () => show(wanted),
  };
}

const running = (drill) => drill?.state === 'running';

/** Explains why no drill can be started here: ackdrop listens on all interfaces and has no admin token. */
const tokenNotice = () =>
  h(
    'section',
    { class: 'notice', 'aria-labelledby': 'needs-token', hidden: true },
    h('h2', { id: 'needs-token' }, 'Starting a drill from the web UI needs an admin token'),
    h('p', {}, 'Other machines can reach this ackdrop, and a drill makes it send requests. Restart it with a token of your choice:'),
    h(
      'dl',
      { class: 'facts' },
      [h('dt', {}, 'With Docker'), h('dd', {}, h('code', {}, '-e ACKDROP_ADMIN_TOKEN=…'))],
      [h('dt', {}, 'Otherwise'), h('dd', {}, h('code', {}, '--admin-token …'))],
    ),
    h('p', {}, h('code', {}, 'ackdrop drill'), ' in a terminal works without a token.'),
  );

/** Makes the form. What is wrong stands below the field that it is about. */
function setup(start) {
  const kept = JSON.parse(sessionStorage.getItem('drill') ?? '{}');
  const inputs = {
    url: h('input', { inputmode: 'url', required: true, placeholder: 'http://localhost:5678/webhook/order', value: kept.url }),
    body: h('textarea', { rows: 3 }, new Text(kept.body ?? EXAMPLE)),
  };
  const wrong = Object.fromEntries(['url', 'body', 'form'].map((name) => [name, h('p', { class: 'wrong', role: 'alert' })]));
  const complain = (field, text = '') => {
    for (const [name, place] of Object.entries(wrong)) {
      place.textContent = name === field ? printable(text) : '';
      inputs[name]?.setAttribute('aria-invalid', name === field);
    }
  };
  const field = (name, label, ...hint) => {
    const input = inputs[name];
    input.id = `drill-${name}`;
    input.spellcheck = false;
    input.setAttribute('aria-describedby', `${input.id}-hint`);
    return h('div', {}, h('label', { for: input.id }, label), input, h('small', { id: `${input.id}-hint` }, hint), wrong[name]);
  };
  const values = () => ({ url: inputs.url.value.trim(), body: inputs.body.value });
  const submit = async (event) => {
    event.preventDefault();
    complain();
    try {
      await start(values());
    } catch (error) {
      complain(error.field ?? 'form', error.message);
    }
  };
  const button = h('button', { class: 'main' }, 'Start the drill');
  const form = h(
    'form',
    { onsubmit: submit, oninput: () => sessionStorage.setItem('drill', JSON.stringify(values())) },
    field('url', 'The URL that starts your workflow', 'In n8n: the Production URL of its Webhook node. If ackdrop runs in Docker, write host.docker.internal instead of localhost.'),
    field(
      'body',
      'The event that it gets',
      h('code', {}, '{run}'),
      ' becomes a new number each time, so that every run is a new order. Without it, a workflow that knows its orders does nothing the second time.',
    ),
    h('p', { class: 'caution' }, 'ackdrop cannot stop a workflow behind a URL from calling real services.'),
    h('div', {}, button, wrong.form),
    h(
      'small',
      {},
      'Use a test workflow that sends its payments and emails here (',
      h('a', { href: '#connect' }, 'how'),
      '). It really runs each time, so what it does elsewhere happens each time, too.',
    ),
  );
  const summary = h('summary', { hidden: true }, 'Start a drill');
  const element = h('details', { class: 'setup', open: true }, summary, form);
  return {
    element,
    disable: (disabled) => button.toggleAttribute('disabled', Boolean(disabled)),
    /** Makes room for a drill that runs or has a result, and shows what was wrong with another. */
    turn(drill) {
      element.hidden = running(drill);
      summary.hidden = !drill;
      summary.textContent = drill ? 'Start another drill' : 'Start a drill';
      element.open = !drill || drill.state === 'failed';
      inputs.url.value ||= drill?.url ?? '';
      if (drill?.field) complain(drill.field, drill.error);
    },
  };
}

/** Says in one sentence what was found, or else what happens now. */
function sentence(drill) {
  const texts = (title, ...why) => [h('h1', {}, title), h('p', { class: 'why' }, why)];
  if (!drill)
    return texts(
      'Does your workflow do anything twice?',
      'A drill runs it again and again. Each time one thing goes wrong: a response is lost, a call hangs, the event arrives again. Then you see what really happened: charged once, or twice?',
      scope && ` Only what your workflow does in the scope “${scope}” counts.`,
    );
  const { state, result, error, field, seconds } = drill;
  if (state === 'failed') return [verdictLabel('inconclusive'), texts('The drill came to no result.', field ? 'See below what to change.' : error)];
  if (!result)
    return running(drill)
      ? texts('First your workflow runs twice without faults.', 'From this baseline ackdrop learns what it does: each payment, each email, each other write.')
      : [verdictLabel('inconclusive'), texts('Stopped before anything was tried.')];
  const found = marked(result.sentence, result.too_often);
  if (!running(drill)) {
    const legend = 'Each cell says how often a call took effect at worst, under one kind of failure. Click one to see how.';
    const why = [result.caveat, result.table.columns.length > 0 && legend].filter(Boolean).join(' ');
    return [verdictLabel(result.verdict, result.cells.some((cell) => cell.review)), texts(found, why)];
  }
  const time = seconds < 100 ? count(seconds, 'second') : `${Math.round(seconds / 60)} minutes`;
  const scenarios = count(finished(result) + result.not_tried.length, 'scenario');
  return texts(
    result.verdict === 'duplicate' ? found : 'The drill is running.',
    `Your workflow makes ${count(result.calls.length, 'call')}. Now it runs in ${scenarios}, with something going wrong in each. That takes about ${time}.`,
  );
}

const verdictLabel = (verdict, hasReview) =>
  h('p', { class: `verdict ${verdict}` }, VERDICTS[verdict], verdict === 'safe' && hasReview && ', with review by a person');

/** Returns the number of scenarios that have run. */
const finished = (result) => result.cells.filter((cell) => cell.fault !== 'baseline').length;

function progress(result) {
  const [done, left] = [finished(result), result.not_tried.length];
  return h(
    'label',
    { class: 'progress' },
    h('progress', { value: done, max: done + left }),
    h('small', {}, left ? `${done} of ${count(done + left, 'scenario')}` : 'Waiting for late calls and confirming the findings'),
  );
}

/** Marks what happened too often. */
function marked(text, parts) {
  const [part, ...rest] = parts;
  if (!part) return text;
  const at = text.indexOf(part);
  return [text.slice(0, at), h('em', {}, part), marked(text.slice(at + part.length), rest)].flat();
}

const stopButton = (drill) =>
  h('button', { id: 'stop', onclick: doing(() => send('DELETE', `/_drills/${drill.id}`)) }, 'Stop');

/** Makes a link to the report, at a scenario if one is given. */
const reportLink = (drill, scenario) => ({
  href: `${root}/_drills/${drill.id}/report${scenario ? `#${scenario.replace(':', '-')}` : ''}`,
  target: '_blank',
});

/** Shows how often each call took effect at worst, under each kind of failure. */
function table(drill) {
  const { columns, rows } = drill.result.table;
  const number = (cell) => {
    if (!cell) return h('div', { class: 'n none' }, !running(drill) && h('small', {}, 'not tried'));
    const content = [cell.words, cell.detail && h('small', {}, cell.detail)];
    const look = { class: `n ${cell.verdict}` };
    return running(drill) ? h('div', look, content) : h('a', { ...look, ...reportLink(drill, cell.scenario) }, content);
  };
  const row = ({ number: call, name, cells }) =>
    h(
      'tr',
      {},
      h('th', { scope: 'row' }, name, h('small', {}, `call ${call}`)),
      cells.map((cell) => h('td', {}, number(cell))),
    );
  const titles = columns.map((title) => h('th', { scope: 'col' }, title));
  return columns.length > 0 && h('table', { class: 'drill' }, h('thead', {}, h('tr', {}, h('td'), titles)), h('tbody', {}, rows.map(row)));
}

/** Shows the findings, what was and was not tried, and the way to the report. */
function details(drill) {
  const { findings, direct_connections: direct } = drill.result;
  const remarks = [...drill.result.remarks];
  if (direct?.note && !remarks.some(({ text }) => text.includes(direct.note))) remarks.unshift({ label: 'Network', text: direct.note });
  const finding = ({ verdict, title, why, fix, assume, repeat }) =>
    h(
      'li',
      {},
      verdictLabel(verdict),
      h('h2', {}, title),
      h('p', {}, why),
      fix && h('p', {}, h('b', {}, 'Fix: '), fix),
      assume && h('div', { class: 'repeat' }, 'Or declare this with a flag, if it is true:', code(assume)),
      h('div', { class: 'repeat' }, 'Repeat it in a terminal:', code(repeat)),
    );
  return [
    findings.length > 0 && h('ol', { class: 'findings', 'aria-label': 'Findings' }, findings.map(finding)),
    h('dl', { class: 'facts remarks' }, remarks.map((remark) => [h('dt', {}, remark.label), h('dd', {}, remark.text)])),
    h('p', { class: 'report' }, h('a', reportLink(drill), 'Open the report'), ', which shows the scenarios call by call. It is one file, to keep or to send.'),
  ];
}

function earlier(drills, shown) {
  const text = ({ state, result, error }) => (running({ state }) ? 'runs now' : (error?.split('\n')[0] ?? result.sentence));
  return [
    h('h2', {}, 'Drills so far'),
    h(
      'ul',
      {},
      drills
        .toReversed()
        .map((drill) =>
          h('li', {}, h('a', { href: `#drills/${drill.id}`, 'aria-current': drill === shown && 'true' }, drill.url), h('small', {}, text(drill))),
        ),
    ),
  ];
}
