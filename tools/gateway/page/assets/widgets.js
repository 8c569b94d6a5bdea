// Elements, messages and questions. Strings become text nodes, never markup.

const MESSAGE_MS = 5000;
let messageTimer;

export function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

// Good news goes by itself; bad news stays until it is dismissed, or until the next message.
export function say(text, tone = 'ok') {
  const message = Object.assign(document.querySelector('#message'), { textContent: '', className: tone });
  if (text) message.append(element('span', {}, text));
  if (text && ['warn', 'critical'].includes(tone)) message.append(element('button', { onclick: () => say('') }, 'Dismiss'));
  clearTimeout(messageTimer);
  if (text && tone === 'ok') messageTimer = setTimeout(() => say(''), MESSAGE_MS);
}

// Resolves to the choice that was pressed, or '' for none. The first one is the default.
export function choose(title, content, choices, tone = '') {
  const buttons = choices.map((value, i) => element('button', { value, className: i ? '' : `primary ${tone}` }, value));
  const cancel = element('button', { value: '', formNoValidate: true, autofocus: tone === 'critical' }, choices.length ? 'Cancel' : 'Close');
  const form = element('form', { method: 'dialog' }, element('h2', {}, title), content,
    element('div', { className: 'tools' }, ...buttons, cancel));
  const dialog = element('dialog', { className: 'card', ariaLabel: title }, form);
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = () => {
      dialog.remove();
      resolve(dialog.returnValue);
    };
  });
}

// Resolves to a name for a file, or '' for none.
export async function askName(title, action, value = '', label = 'Name') {
  const input = element('input', { value, required: true, spellcheck: false, autocapitalize: 'off' });
  input.oninput = () => {
    input.setCustomValidity(/\/|^\.\.?$/.test(input.value) ? 'A name cannot contain "/", or be "." or "..".' : '');
  };
  const chosen = choose(title, element('label', {}, label, input), [action]);
  const ending = value.lastIndexOf('.');
  input.setSelectionRange(0, ending > 0 ? ending : value.length);
  return (await chosen) && input.value;
}
