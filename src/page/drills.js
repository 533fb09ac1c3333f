// Drills: a workflow runs again and again, one answer is lost each time, and a table fills with how often each thing really happened.

import { get, hasToken, root, save, scope, send } from './api.js';
import { code, doing, h, paint } from './dom.js';
import { count } from './words.js';

/** What goes wrong, by its name in the API, in the order of the columns. */
const FAULTS = {
  'never-arrived': 'request never arrived',
  'no-answer': 'done, but no response',
  'error-answer': 'done, but an error came',
};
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
    paint(head, [drill?.state, drill?.error, drill?.result?.sentence, drill?.seconds], () => sentence(drill));
    paint(bar, state, () => drill?.state === 'running' && stopButton(drill));
    paint(result, drill, () => drill?.result && [table(drill), !running(drill) && findings(drill)]);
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
    body: h('textarea', { rows: 3 }, kept.body ?? EXAMPLE),
  };
  const wrong = Object.fromEntries(['url', 'body', 'form'].map((name) => [name, h('p', { class: 'wrong', role: 'alert' })]));
  const complain = (field, text = '') => {
    for (const [name, place] of Object.entries(wrong)) {
      place.textContent = name === field ? text : '';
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
    h('div', {}, button, wrong.form),
    h(
      'small',
      {},
      'Use a test workflow that sends its payments and emails here (',
      h('a', { href: '#connect' }, 'how'),
      '). It really runs each time, so what it does elsewhere happens each time, too.',
    ),
  );
  const summary = h('summary', {}, 'Start another drill');
  const element = h('details', { class: 'setup', open: true }, summary, form);
  return {
    element,
    disable: (disabled) => button.toggleAttribute('disabled', Boolean(disabled)),
    /** Makes room for a drill that runs or has a result, and shows what was wrong with another. */
    turn(drill) {
      element.hidden = running(drill);
      summary.hidden = !drill;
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
      'A drill runs it again and again. Each time a different response is lost on its way back, as happens on a bad day. Then you see what really happened: charged once, or twice?',
      scope && ` Only what your workflow does in the scope “${scope}” counts.`,
    );
  const { state, result, error, field, seconds } = drill;
  if (state === 'failed')
    return texts('The drill came to no result.', field ? 'See below what to change.' : error);
  if (!result)
    return running(drill)
      ? texts('First your workflow runs twice without faults.', 'From this baseline ackdrop learns what it does: each payment, each email, each other write.')
      : texts('Stopped before anything was tried.');
  const runs = result.cells.length + result.not_tried.length;
  const time = seconds < 100 ? `${seconds} seconds` : `${Math.round(seconds / 60)} minutes`;
  const now = `It makes ${count(result.calls.length, 'call')}. Now it runs ${count(runs, 'time')}, and each time one thing goes wrong. That takes up to ${time}.`;
  const why = running(drill) ? now : 'Each call was made to go wrong once, in each of these ways. The numbers say how often it really happened. Click one to see how.';
  if (running(drill) && !result.failed) return texts('Nothing happened twice so far.', why);
  return texts(marked(result.sentence, result.too_often), why);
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

/** Shows how often each call happened in each run. */
function table(drill) {
  const { calls, cells, not_tried: waiting } = drill.result;
  const done = Object.fromEntries(cells.map((cell) => [cell.call ? `${cell.call}:${cell.fault}` : cell.fault, cell]));
  const names = [...Object.keys(done), ...waiting];
  const faults = Object.keys(FAULTS).filter((fault) => names.some((name) => name.endsWith(`:${fault}`)));
  const now = running(drill) && waiting[0];
  const report = (name) => !running(drill) && { href: `${root}/_drills/${drill.id}/report#${name.replace(':', '-')}`, target: '_blank' };
  const number = (name) => {
    const cell = done[name];
    if (!cell) return h('div', { class: name === now ? 'n now' : 'n' }, name === now && h('small', {}, 'trying …'));
    const link = report(name);
    return h(link ? 'a' : 'div', { class: cell.failed ? 'n x' : 'n', ...link }, cell.count, cell.note && h('small', {}, cell.note));
  };
  const twins = done.twins;
  return [
    h(
      'table',
      { class: 'drill' },
      h(
        'thead',
        {},
        h('tr', {}, h('td'), ['baseline', ...faults.map((fault) => FAULTS[fault])].map((title) => h('th', { scope: 'col' }, title))),
      ),
      h(
        'tbody',
        {},
        calls.map(({ call, name }) =>
          h(
            'tr',
            {},
            h('th', { scope: 'row' }, name),
            h('td', {}, h('div', { class: 'n' }, 1)),
            faults.map((fault) => h('td', {}, names.includes(`${call}:${fault}`) && number(`${call}:${fault}`))),
          ),
        ),
      ),
    ),
    names.includes('twins') &&
      h(
        'p',
        { class: 'twins' },
        'Concurrent duplicates of the event: ',
        twins ? h(twins.failed ? 'em' : 'span', {}, twins.note) : h('span', { class: 'soft' }, now === 'twins' ? 'trying …' : running(drill) ? 'comes last' : 'not tried'),
      ),
  ].filter(Boolean);
}

/** Says why each thing happened again and what to change, and leads to the report. */
function findings({ id, result }) {
  const { calls, cells, reasons, not_tried: missing } = result;
  const example = cells.find((cell) => cell.failed && cell.call) ?? cells[0];
  return [
    missing.length > 0 && h('p', { class: 'soft' }, 'It was stopped early: the empty scenarios were not run.'),
    h(
      'ol',
      { class: 'hints' },
      reasons.map(({ call, why, change }) => h('li', {}, h('strong', {}, calls[call - 1].name), why, ' ', h('b', {}, change))),
    ),
    h('p', {}, h('a', { href: `${root}/_drills/${id}/report`, target: '_blank' }, 'Open the report'), ', which shows each scenario call by call. It is one file, to keep or to send.'),
    example && h('p', { class: 'repeat' }, 'Run one scenario again, in a terminal:', code(example.repeat)),
  ].filter(Boolean);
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
