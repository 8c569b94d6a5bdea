// The part of a page that changes. The gateway makes it; here it is sorted, put into local time and fetched anew.

import { parsePage, request } from './requests.js';
import { keepingSelection } from './selection.js';
import { element, say } from './widgets.js';

const LIVE_MS = 3000;
const TYPING_MS = 250;
const PATIENCE_MS = 40000; // longer than the gateway waits for the cluster
const minutes = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' });
const seconds = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
const names = new Intl.Collator(undefined, { numeric: true });
const query = new URLSearchParams(location.search);
let order = { key: query.get('sort') ?? 'name', sign: query.get('order') === 'desc' ? -1 : 1 };
let refreshes = 0;

export const nameOf = (row) => row.querySelector('bdi').textContent;
export const isFolder = (row) => row.querySelector('.name').classList.contains('folder');

function sort(table) {
  const { key, sign } = order;
  const body = table.tBodies[0];
  const rows = [...body.rows].map((row) => (
    { row, folder: isFolder(row), name: nameOf(row), number: key === 'name' ? 0 : Number(row.dataset[key]) }));
  rows.sort((a, b) => b.folder - a.folder || sign * (a.number - b.number || names.compare(a.name, b.name)));
  body.replaceChildren();
  for (const { row } of rows) body.append(row);
  for (const head of table.querySelectorAll('[data-sort]')) {
    const direction = sign > 0 ? 'ascending' : 'descending';
    head.setAttribute('aria-sort', head.dataset.sort === key ? direction : 'none');
  }
}

function makeSortable(table) {
  for (const head of table.querySelectorAll('[data-sort]')) {
    const key = head.dataset.sort;
    const onclick = () => {
      order = { key, sign: order.key === key ? -order.sign : 1 };
      sort(table);
    };
    head.replaceChildren(element('button', { onclick }, head.textContent));
  }
  sort(table);
}

export function enhance(part) {
  for (const time of part.querySelectorAll('time')) {
    const date = new Date(time.dateTime);
    if (!Number.isNaN(date.getTime())) time.textContent = (time.closest('#listing') ? minutes : seconds).format(date);
  }
  // Only the gateway can sort a folder that has several pages.
  if (!part.querySelector('.pages')) part.querySelectorAll('#listing').forEach(makeSortable);
}

export async function refresh() {
  const mine = ++refreshes;
  const headers = { Accept: 'text/html', 'Cache-Control': 'no-cache' };
  const page = parsePage(await request('GET', location.pathname + location.search, { headers, timeoutMs: PATIENCE_MS }));
  if (mine !== refreshes) return;
  for (const view of document.querySelectorAll('#view, [data-refreshed]')) replace(view, document.adoptNode(page.getElementById(view.id)));
}

function replace(view, fresh) {
  enhance(fresh);
  if (fresh.isEqualNode(view)) return;
  const hadFocus = view.contains(document.activeElement);
  keepingSelection(() => view.replaceWith(fresh));
  if (hadFocus) fresh.querySelector('button, a[href]')?.focus({ preventScroll: true });
}

// The gateway filters, because only it sees all pages.
export function filterWhileTyping(form) {
  let timer;
  const apply = () => {
    const kept = location.search.slice(1).split('&').filter((field) => /^(at|at-hex|sort|order)=/.test(field));
    history.replaceState(null, '', `?${[...kept, `filter=${encodeURIComponent(form.elements.filter.value)}`].join('&')}`);
    refresh().catch((failure) => say(failure.message, 'critical'));
  };
  for (const type of ['input', 'submit']) {
    form.addEventListener(type, (event) => {
      event.preventDefault();
      clearTimeout(timer);
      timer = setTimeout(apply, TYPING_MS);
    });
  }
}

export async function keepFresh() {
  for (let problem = ''; ;) {
    await new Promise((resolve) => setTimeout(resolve, LIVE_MS));
    if (document.hidden || !getSelection().isCollapsed) continue; // somebody may be copying a command
    try {
      await refresh();
      if (problem) say('');
      problem = '';
    } catch (failure) {
      if (failure.status === 401) location.reload();
      const health = document.querySelector('#health');
      if (health) Object.assign(health, { className: 'banner critical', textContent: 'No answer: what follows is out of date' });
      if (failure.message !== problem) say(failure.message, 'critical'); // once dismissed, it stays away
      problem = failure.message;
    }
  }
}
