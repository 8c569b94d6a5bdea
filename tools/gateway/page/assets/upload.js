// Uploads of chosen and dropped files. Each batch has a line with its progress; batches go one after the other.

import { request, unless } from './requests.js';
import { refresh } from './view.js';
import { choose, element, say } from './widgets.js';

const FILES_AT_ONCE = 4;
const SMALL_BYTES = 65536; // of larger files the name is tried before they are sent
let queue = Promise.resolve();
let unfinished = 0;

const pathOf = (item) => location.pathname + item.name.split('/').map(encodeURIComponent).join('/');
const files = (count) => (count === 1 ? '1 file' : `${count} files`);

function showFailure(name, failure) {
  const line = element('li', { className: 'critical' },
    element('div', { role: 'alert' }, `${name} was not uploaded: ${failure.message}`),
    element('button', { onclick: () => line.remove() }, 'Dismiss'));
  document.querySelector('#uploads').append(line);
}

class Batch {
  // items: { name, file }; a folder has no file, and comes before what is in it.
  constructor(items) {
    this.folders = items.filter((item) => !item.file);
    this.waiting = items.filter((item) => item.file).reverse();
    this.count = this.waiting.length;
    this.done = 0;
    this.stop = new AbortController();
    this.answer = Promise.resolve('');
    const title = items.length === 1 ? items[0].name : files(this.count);
    const max = this.waiting.reduce((sum, item) => sum + item.file.size, 0) || 1;
    this.bar = element('progress', { max, value: 0, ariaLabel: `Upload of ${title}` });
    this.percent = element('span', { className: 'quiet' }, 'waiting');
    this.line = element('li', {}, element('div', {}, title, this.percent, this.bar),
      element('button', { onclick: () => this.cancel() }, 'Cancel'));
    document.querySelector('#uploads').append(this.line);
  }

  cancel() {
    this.stop.abort();
    this.line.remove();
  }

  advance(item, bytes) {
    this.bar.value += bytes - (item.sent ?? 0);
    item.sent = bytes;
    this.percent.textContent = this.bar.position < 1 ? `${Math.floor(this.bar.position * 100)} %` : 'saving';
  }

  async mayReplace(name) {
    const choices = this.count > 1 ? ['Replace', 'Replace all', 'Skip', 'Skip all'] : ['Replace'];
    // One question at a time.
    this.answer = this.answer.then(async (last) => {
      if (last.endsWith('all') || this.stop.signal.aborted) return last;
      const choice = await choose(`Replace ${name}?`, 'A file of this name already exists.', choices);
      if (!choice) this.cancel();
      return choice;
    });
    return (await this.answer).startsWith('Replace');
  }

  async send(item) {
    const { signal } = this.stop;
    const onProgress = (bytes) => this.advance(item, bytes);
    const date = { 'X-OC-Mtime': Math.floor(item.file.lastModified / 1000) };
    const put = (headers) => request('PUT', pathOf(item), { headers: { ...date, ...headers }, body: item.file, signal, onProgress });
    const taken = item.file.size > SMALL_BYTES && await unless(404, request('HEAD', pathOf(item), { signal }));
    if (taken || !await unless(412, put({ 'If-None-Match': '*' }))) {
      if (!await this.mayReplace(item.name)) return;
      await put({});
    }
    this.done += 1;
  }

  failed(item, failure) {
    if (!this.stop.signal.aborted) showFailure(item.name, failure);
    if ([401, 503, 507].includes(failure.status)) this.cancel(); // the others would fare no better
  }

  async lane() {
    while (this.waiting.length && !this.stop.signal.aborted) {
      const item = this.waiting.pop();
      await this.send(item).catch((failure) => this.failed(item, failure));
      this.advance(item, item.file.size);
    }
  }

  async run() {
    for (const folder of this.folders) {
      const made = request('MKCOL', `${pathOf(folder)}/`, { signal: this.stop.signal });
      await unless(405, made).catch((failure) => this.failed(folder, failure));
    }
    await Promise.all(Array.from({ length: FILES_AT_ONCE }, () => this.lane()));
    this.line.remove();
    await refresh();
    if (this.done === this.count) say(`Uploaded ${files(this.count)}.`);
    else say(`Uploaded ${this.done} of ${files(this.count)}.`, 'warn');
  }
}

function upload(items) {
  if (!items.length) return;
  const batch = new Batch(items);
  say('');
  unfinished += 1;
  queue = queue.then(() => batch.run()).catch((failure) => say(failure.message, 'critical')).then(() => { unfinished -= 1; });
}

async function collect(entry, items) {
  const name = entry.fullPath.slice(1);
  try {
    items.push({ name, file: entry.isFile && await new Promise((resolve, reject) => entry.file(resolve, reject)) });
    const reader = entry.isDirectory && entry.createReader();
    while (reader) {
      const page = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
      if (!page.length) break;
      for (const inner of page) await collect(inner, items);
    }
  } catch (failure) {
    showFailure(name, failure);
  }
}

async function dropped(transfer) {
  // What was dropped can be taken only before the first wait.
  const taken = [...transfer.items].map((item) => ({ entry: item.webkitGetAsEntry(), file: item.getAsFile() }));
  const items = [];
  for (const { entry, file } of taken) {
    if (entry?.isDirectory) await collect(entry, items);
    else if (file) items.push({ name: file.name, file });
  }
  upload(items);
}

export function acceptUploads(input) {
  input.onchange = () => {
    upload([...input.files].map((file) => ({ name: file.name, file })));
    input.value = '';
  };
  for (const type of ['dragover', 'dragleave', 'drop']) {
    addEventListener(type, (event) => {
      if (!event.dataTransfer.types.includes('Files')) return;
      event.preventDefault();
      document.body.classList.toggle('dropping', type === 'dragover');
      if (type === 'drop') dropped(event.dataTransfer);
    });
  }
  addEventListener('beforeunload', (event) => {
    if (unfinished) event.preventDefault();
  });
}
