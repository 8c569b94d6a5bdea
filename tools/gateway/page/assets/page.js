// What buttons and forms do where scripts run. Browsing, uploading and restoring also work without.

import { askFolder } from './folders.js';
import { logInFromUrl, revokeToken, submissions } from './forms.js';
import { request, unless } from './requests.js';
import { acceptSelection, selectedRows } from './selection.js';
import { acceptUploads } from './upload.js';
import { enhance, filterWhileTyping, isFolder, keepFresh, nameOf, refresh } from './view.js';
import { askName, choose, say } from './widgets.js';

const COPIES_MAX = 100; // of one name in its own folder
const chooser = document.querySelector('#upload input');
const pathOf = (row) => location.pathname + row.dataset.name + (isFolder(row) ? '/' : '');
const taken = (name) => new Error(`${name} already exists. Choose another name.`);

// Like parseEditable() of escape.h, but percent-encoded.
const encodeEditable = (text) => encodeURIComponent(text).replace(/%5Cx([0189a-f][0-9a-f]|5c|7f)/g, '%$1');

const describe = (rows) => (rows.length === 1 ? nameOf(rows[0]) : `${rows.length} items`);

async function changeRows(rows, doing, done, change) {
  let changed = 0;
  let problem = '';
  for (const row of rows) {
    say(`${doing} ${nameOf(row)}…`, '');
    try {
      await change(row);
      changed += 1;
    } catch (failure) {
      problem ||= `${nameOf(row)}: ${failure.message}`;
      if ([0, 401, 503].includes(failure.status)) break; // the others would fail too
    }
  }
  if (!problem) return `${done} ${describe(rows)}.`;
  await refresh().catch(() => {}); // the first failure is the one to report
  throw new Error(rows.length === 1 ? problem : `${done} ${changed} of ${describe(rows)}. ${problem}`);
}

async function deleteRows(rows) {
  const undo = document.querySelector('#travel') ? 'What is kept can be restored under "Deleted files".' : 'You cannot undo this here.';
  const text = `${rows.some(isFolder) ? 'Folders are deleted with everything in them. ' : ''}${undo}`;
  if (!await choose(`Delete ${describe(rows)}?`, text, ['Delete'], 'critical')) return '';
  return changeRows(rows, 'Deleting', 'Deleted', (row) => unless(404, request('DELETE', pathOf(row))));
}

// They resolve to false if something is at that path already.
const sendTo = (method, row, path) => unless(412, request(method, pathOf(row), { headers: { Destination: location.origin + path, Overwrite: 'F' } }));
const moveTo = (row, path) => sendTo('MOVE', row, path);

async function duplicate(row) {
  const { name } = row.dataset;
  const dot = isFolder(row) ? 0 : name.lastIndexOf('.');
  const stem = dot > 0 ? name.slice(0, dot) : name;
  for (let number = 1; number <= COPIES_MAX; number += 1) {
    const mark = encodeURIComponent(number === 1 ? ' (copy)' : ` (copy ${number})`);
    if (await sendTo('COPY', row, location.pathname + stem + mark + name.slice(stem.length))) return true;
  }
  return false;
}

async function copyRows(rows) {
  const folder = await askFolder(`Copy ${describe(rows)}`, 'Copy here', rows.map(pathOf), true);
  return folder && changeRows(rows, 'Copying', 'Copied', async (row) => {
    const copying = folder === location.pathname ? duplicate(row) : sendTo('COPY', row, folder + row.dataset.name);
    if (!await copying) throw new Error('This name already exists there.');
  });
}

async function moveRows(rows) {
  const folder = await askFolder(`Move ${describe(rows)}`, 'Move here', rows.map(pathOf));
  return folder && changeRows(rows, 'Moving', 'Moved', async (row) => {
    if (!await moveTo(row, folder + row.dataset.name)) throw new Error('This name already exists there.');
  });
}

// Each resolves to what is said of its success, perhaps as { text, warning }, or to nothing if it has changed nothing.
const actions = {
  async upload() {
    chooser.click();
  },

  async folder() {
    const name = await askName('New folder', 'Create');
    if (!name) return '';
    if (!await unless(405, request('MKCOL', `${location.pathname}${encodeURIComponent(name)}/`))) throw taken(name);
    return `Created ${name}.`;
  },

  async rename(row) {
    const { editable } = row.dataset; // only of a name that is shown with escapes
    const old = editable ?? nameOf(row);
    const name = await askName(`Rename ${nameOf(row)}`, 'Rename', old, editable && 'Name, where \\xff is a byte and \\x5c a backslash');
    if (!name || name === old) return '';
    if (!await moveTo(row, location.pathname + (editable ? encodeEditable : encodeURIComponent)(name))) throw taken(name);
    return `Renamed to ${name}.`;
  },

  copy: (row) => copyRows([row]),

  copySelected: () => copyRows(selectedRows()),

  move: (row) => moveRows([row]),

  moveSelected: () => moveRows(selectedRows()),

  revokeToken,

  delete: (row) => deleteRows([row]),

  deleteSelected: () => deleteRows(selectedRows()),

  async createSnapshot() {
    const name = await askName('New snapshot', 'Create');
    if (!name) return '';
    say('Creating…', '');
    await request('POST', `${location.pathname}?create-snapshot=${encodeURIComponent(name)}`);
    return `Created ${name}.`;
  },

  async removeSnapshot(row) {
    if (!await choose(`Remove the snapshot ${nameOf(row)}?`, 'You cannot undo this.', ['Remove'], 'critical')) return '';
    await request('POST', `${row.dataset.folder}?remove-snapshot=${row.dataset.name}&id=${row.dataset.id}`);
    return `Removed ${nameOf(row)}.`;
  },
};

async function restore(form) {
  const path = form.getAttribute('action');
  const button = form.querySelector('button');
  // The title says what restoring this file or folder will replace.
  if (button.title &&
      !await choose(`${button.getAttribute('aria-label')}?`, button.title, ['Restore']))
    return '';
  button.disabled = true;
  say('Restoring…', '');
  let warning = '';
  await request('POST', path, {
    onWarning: (text) => { warning = text; }
  }).finally(() => { button.disabled = false; });
  return { text: 'Restored.', warning };
}

async function perform(action) {
  say('');
  try {
    const success = await action();
    if (!success) return;
    await refresh();
    const { text = success, warning } = success;
    say(warning ? `${text} ${warning}` : text, warning ? 'warn' : 'ok');
  } catch (failure) {
    if (failure.status === 401) location.reload(); // shows the login form
    say(failure.message, 'critical');
  }
}

document.addEventListener('click', (event) => {
  const button = event.target.closest('[data-do]');
  if (button) perform(() => actions[button.dataset.do](button.closest('tr')));
});

document.addEventListener('submit', (event) => {
  const form = event.target;
  if (form.matches('.restore')) {
    event.preventDefault();
    perform(() => restore(form));
  } else if (form.dataset.submit) {
    event.preventDefault();
    perform(() => submissions[form.dataset.submit](form));
  } else if (form.matches('#travel')) {
    // The field has no zone, and the gateway's may not be the reader's.
    event.preventDefault();
    location.search = `?at=${encodeURIComponent(new Date(form.elements.at.value).toISOString())}`;
  }
});

enhance(document);
if (document.querySelector('#listing')) {
  acceptSelection();
  const more = document.querySelector('#more');
  more.onclick = () => more.setAttribute('aria-expanded', more.parentNode.classList.toggle('open'));
  filterWhileTyping(document.querySelector('#filter'));
}
document.querySelectorAll('#login[data-typed]').forEach(logInFromUrl);
if (chooser) acceptUploads(chooser);
if (document.querySelector('[data-live]')) keepFresh();
document.documentElement.classList.add('js');
