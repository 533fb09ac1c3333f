// The way of a call as a picture: arrived, done, answered. A full point in the middle is a thing that was done, and a lost answer is a
// line that breaks off.

import { deliverySteps } from './deliveries.js';
import { svg } from './dom.js';

const DONE = {
  accepted: 'done',
  replayed: 'replayed',
  refused: 'rejected',
  read: 'read',
  unknown: 'unknown',
  failed: 'never done',
  incomplete: 'incomplete',
};

/** Returns the three steps in words. A step that was not reached is undefined. */
export function steps(call) {
  if (call.delivery) return deliverySteps(call);
  const done = DONE[call.outcome];
  let end;
  if (call.fate === 'answered') end = 'responded';
  else if (call.fate === 'withheld') end = call.fault?.mode === 'error-after-commit' ? 'error response' : 'response lost';
  else if (call.fate === 'lost') end = 'disconnected';
  return { start: 'arrived', done, end };
}

/** Draws the way of a call. The narrow picture is for lists, and names only the step that says most. */
export function way(call, isNarrow = false) {
  const { start, done, end } = steps(call);
  const reached = !['failed', 'incomplete', 'unknown', undefined].includes(call.outcome);
  const [width, half] = isNarrow ? [90, 45] : [250, 125];
  const [stop, breaks] = [width - 10, width - (isNarrow ? 12 : 40)];
  const middle = { class: call.outcome === 'accepted' ? undefined : 'open', cx: half, cy: 12, r: 4 };
  const heard = call.fate === 'answered';
  const label = [start, done ?? 'not done yet', end ?? 'no response yet'].join(', ');
  const cross = (x) => svg('path', { class: 'x', d: `M${x - 5} 7l10 10M${x + 5} 7l-10 10` });
  const line = (from, to, isWhole) => svg('path', { class: isWhole ? 'whole' : 'broken', d: `M${from} 12H${to}` });
  const caption = (x, anchor, text) => svg('text', { x, y: 31, 'text-anchor': anchor }, text);
  const captions = isNarrow
    ? caption(half, 'middle', reached && !heard ? (end ?? 'waits') : (done ?? 'waits'))
    : [
        caption(0, 'start', start),
        caption(half, 'middle', done ?? 'not yet'),
        heard || !end ? caption(stop + 4, 'end', end ?? 'waits') : caption(breaks, 'middle', end),
      ];
  return svg(
    'svg',
    { class: 'way', viewBox: `0 0 ${width} 34`, width, height: 34, role: 'img', 'aria-label': label },
    reached ? line(8, half - 4, true) : line(14, half - 11),
    svg('circle', { cx: 8, cy: 12, r: 4 }),
    done && !reached ? cross(half) : svg('circle', middle),
    !end
      ? line(half + 7, stop - 4)
      : heard
        ? [line(half + (reached ? 4 : 11), stop - 4, reached), svg('circle', { cx: stop, cy: 12, r: 4 })]
        : [line(half + 8, breaks - 8), cross(breaks)],
    captions,
  );
}
