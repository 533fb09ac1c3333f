// The way of a call as a picture: arrived, done, answered. A full point in the middle is a thing that was done, and a lost answer is a
// line that breaks off.

import { svg } from './dom.js';

const DONE = {
  accepted: 'done',
  replayed: 'done before',
  refused: 'rejected',
  read: 'read',
  unknown: 'nobody knows',
  failed: 'never done',
  incomplete: 'never whole',
};

/** Returns the three steps in words. A step that was not reached is undefined. */
export function steps(call) {
  const done = DONE[call.outcome];
  let end;
  if (call.fate === 'answered') end = 'responded';
  else if (call.fate === 'withheld') end = call.fault?.mode === 'error-after-commit' ? 'told it failed' : 'never heard';
  else if (call.fate === 'lost') end = 'disconnected';
  return { done, end };
}

/** Draws the way of a call. */
export function way(call) {
  const { done, end } = steps(call);
  const reached = !['failed', 'incomplete', 'unknown', undefined].includes(call.outcome);
  const middle = { class: call.outcome === 'accepted' ? undefined : 'open', cx: 125, cy: 12, r: 4 };
  const heard = call.fate === 'answered';
  const label = ['arrived', done ?? 'not done yet', end ?? 'no response yet'].join(', ');
  const cross = (x) => svg('path', { class: 'x', d: `M${x - 5} 7l10 10M${x + 5} 7l-10 10` });
  return svg(
    'svg',
    { class: 'way', viewBox: '0 0 250 34', width: 250, height: 34, role: 'img', 'aria-label': label },
    svg('path', { class: reached ? 'whole' : 'broken', d: reached ? 'M8 12H121' : 'M14 12H114' }),
    svg('circle', { cx: 8, cy: 12, r: 4 }),
    done && !reached ? cross(125) : svg('circle', middle),
    !end
      ? svg('path', { class: 'broken', d: 'M132 12H236' })
      : heard
        ? [
            svg('path', { class: reached ? 'whole' : 'broken', d: reached ? 'M129 12H236' : 'M136 12H236' }),
            svg('circle', { cx: 240, cy: 12, r: 4 }),
          ]
        : [svg('path', { class: 'broken', d: 'M133 12H202' }), cross(210)],
    svg('text', { x: 0, y: 31 }, 'arrived'),
    svg('text', { x: 125, y: 31, 'text-anchor': 'middle' }, done ?? 'not yet'),
    svg('text', { x: heard || !end ? 244 : 212, y: 31, 'text-anchor': heard || !end ? 'end' : 'middle' }, end ?? 'waits'),
  );
}
