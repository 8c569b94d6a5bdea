// The check boxes of a listing: select all, ranges with Shift, and the bar that acts on them.
// Only rows that are shown can be selected, so a filter never hides what is about to be deleted.

const boxes = () => [...document.querySelectorAll('#listing tbody input')];
const checked = () => boxes().filter((box) => box.checked);
let anchor;

export const selectedRows = () => checked().map((box) => box.closest('tr'));

function showSelection() {
  const count = checked().length;
  const total = boxes().length;
  Object.assign(document.querySelector('#all'), { checked: count > 0 && count === total, indeterminate: count > 0 && count < total });
  const all = document.querySelector('.pages') ? 'Select this page' : 'Select all';
  document.querySelector('#selected').textContent = count ? `${count} selected` : all;
  for (const button of document.querySelectorAll('#selection button')) {
    // A row has no button for what the user may not do with it.
    const action = button.dataset.do?.replace('Selected', '');
    button.disabled = !count || Boolean(action && !selectedRows().some((row) => row.querySelector(`[data-do=${action}]`)));
  }
  document.querySelector('#selection').classList.toggle('idle', !count);
}

function clicked({ target, shiftKey }) {
  const all = boxes();
  let range = all;
  if (target.id !== 'all') {
    if (!all.includes(target)) return;
    const ends = [target, shiftKey && all.includes(anchor) ? anchor : target].map((box) => all.indexOf(box));
    range = all.slice(Math.min(...ends), Math.max(...ends) + 1);
    anchor = target;
  }
  for (const box of range) box.checked = target.checked;
  showSelection();
}

export function keepingSelection(replaceRows) {
  const values = new Set(checked().map((box) => box.value));
  replaceRows();
  for (const box of boxes()) box.checked = values.has(box.value);
  if (document.querySelector('#selection')) showSelection();
}

export function acceptSelection() {
  document.addEventListener('click', clicked);
  showSelection();
}
