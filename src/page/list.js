// A list of any length: only the rows in sight exist, and only their pages are loaded.

import { doing, h } from './dom.js';

const PAGE = 50;
/** How many milliseconds a search waits for the next key. The server may have to read every call or email for it. */
const TYPING_PAUSE = 150;

/** Makes the form of a list's filters. A change restarts the list. */
export function filterForm(list, ...controls) {
  let timer;
  const restartSoon = () => {
    clearTimeout(timer);
    timer = setTimeout(doing(() => list.restart()), TYPING_PAUSE);
  };
  return h('form', { class: 'filters', role: 'search', oninput: restartSoon, onsubmit: (event) => event.preventDefault() }, controls);
}

/**
 * Makes a list. `load(skip, limit)` returns `{total, rows}`, newest first; `draw(row)` returns the content of a row, and `id(row)` its id;
 * `href(row)` is where it leads. `counter` is the element that shows the total. The arrow keys walk through it.
 */
export function virtualList({ label, load, draw, id, href, empty, counter }) {
  const rows = h('ol', { 'aria-label': label });
  const element = h('div', { class: 'list' }, rows);
  const nothing = h('p', { class: 'soft nothing', hidden: true }, empty);
  element.append(nothing);
  let [total, pages, loading, epoch, current] = [0, new Map(), new Set(), 0, ''];

  const height = () => parseFloat(getComputedStyle(element).getPropertyValue('--row'));

  async function fetchPage(number, mine = epoch) {
    if (loading.has(number)) return;
    loading.add(number);
    try {
      const page = await load(number * PAGE, PAGE);
      if (mine !== epoch) return;
      total = page.total;
      pages.set(number, page.rows);
      show();
    } finally {
      if (mine === epoch) loading.delete(number);
    }
  }

  let waiting;

  /** Loads the pages that are in sight in a moment. Who scrolls fast passes most of them. */
  function fetchSoon() {
    waiting ??= setTimeout(() => {
      waiting = undefined;
      const [from, to] = inSight();
      for (let number = Math.floor(from / PAGE); number * PAGE < to; number++) if (!pages.has(number)) fetchPage(number);
    }, 60);
  }

  function inSight() {
    const first = Math.max(0, Math.floor(element.scrollTop / height()) - 5);
    return [first, Math.min(total, first + Math.ceil(element.clientHeight / height()) + 10)];
  }

  function show() {
    const row = height();
    rows.style.height = `${total * row}px`;
    nothing.hidden = total > 0;
    const shownTotal = total.toLocaleString('en');
    if (counter.textContent !== shownTotal) counter.textContent = shownTotal;
    const [from, to] = inSight();
    const old = new Map([...rows.children].map((item) => [item.dataset.id, item]));
    const wanted = [];
    for (let index = from; index < to; index++) {
      const number = Math.floor(index / PAGE);
      const value = pages.get(number)?.[index % PAGE];
      if (!pages.has(number)) fetchSoon();
      const key = value ? String(id(value)) : `at ${index}`;
      const state = JSON.stringify(value);
      let item = old.get(key);
      if (!item || item.state !== state) {
        const made = h('li', { 'data-id': key }, value && h('a', { href: href(value) }, draw(value)));
        made.state = state;
        if (item?.contains(document.activeElement)) queueMicrotask(() => made.firstChild?.focus({ preventScroll: true }));
        item = made;
      }
      item.style.top = `${index * row}px`;
      item.setAttribute('aria-setsize', total);
      item.setAttribute('aria-posinset', index + 1);
      if (key === current) item.firstChild?.setAttribute('aria-current', 'true');
      else item.firstChild?.removeAttribute('aria-current');
      wanted.push(item);
    }
    // Rows that stay are not moved in the document, so that none loses the focus.
    const kept = new Set(wanted);
    for (const item of [...rows.children]) if (!kept.has(item)) item.remove();
    wanted.forEach((item, index) => rows.children[index] !== item && rows.insertBefore(item, rows.children[index] ?? null));
  }

  let drawing;
  const showSoon = () => (drawing ??= requestAnimationFrame(() => ((drawing = undefined), show())));
  element.addEventListener('scroll', showSoon, { passive: true });
  new ResizeObserver(showSoon).observe(element);

  rows.addEventListener('keydown', (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const item = event.target.closest('li');
    if (!step || !item) return;
    event.preventDefault();
    const next = step > 0 ? item.nextElementSibling : item.previousElementSibling;
    next?.firstChild?.focus();
  });

  return {
    element,
    /** Loads the rows in sight again. Who has scrolled down keeps the rows that he looks at. */
    async refresh() {
      // Another view has been opened meanwhile, and a list outside the document has no row height.
      if (!element.isConnected) return;
      const mine = ++epoch;
      const [from, to] = inSight();
      const numbers = new Set([0, Math.floor(from / PAGE), Math.floor(Math.max(to - 1, 0) / PAGE)]);
      const fresh = new Map();
      const before = total;
      for (const number of numbers) {
        const page = await load(number * PAGE, PAGE);
        if (mine !== epoch) return;
        total = page.total;
        fresh.set(number, page.rows);
      }
      loading.clear();
      pages = fresh;
      if (element.scrollTop > height() && before && total > before) element.scrollTop += (total - before) * height();
      show();
    },
    /** Begins at the top, for another filter. */
    restart() {
      element.scrollTop = 0;
      return this.refresh();
    },
    /** Marks the row that is open. */
    mark(open) {
      current = String(open ?? '');
      show();
    },
  };
}
