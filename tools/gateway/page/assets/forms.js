// The forms for logging in, tokens and settings. All of them also work without scripts.

import { request } from './requests.js';
import { choose, element } from './widgets.js';

async function post(form, onWarning) {
  const button = form.querySelector('button');
  button.disabled = true;
  const body = new URLSearchParams(new FormData(form));
  const answer = await request('POST', form.getAttribute('action'), { body, onWarning }).finally(() => { button.disabled = false; });
  form.reset();
  return answer;
}

// Like the actions of page.js, by a form's data-submit.
export const submissions = {
  async save(form) {
    let warning = '';
    await post(form, (text) => { warning = text; });
    return { text: 'Saved.', warning };
  },

  async remove(form) {
    if (!await choose(`${form.querySelector('button').getAttribute('aria-label')}?`, '', ['Remove'], 'critical')) return '';
    await post(form);
    return 'Removed.';
  },

  async createToken(form) {
    const { token } = JSON.parse(await post(form));
    const input = element('input', { id: 'secret', value: token, readOnly: true, onfocus: () => input.select() });
    await choose('Your new token', element('label', {}, 'Copy it now: it is shown only once.', input), []);
    return 'Created the token.';
  },
};

export async function revokeToken(row) {
  const button = row.querySelector('button');
  const isCurrent = row.sectionRowIndex === 0;
  const text = `All tokens that were created with it end too.${isCurrent ? ' You will need another token to log in again.' : ''}`;
  if (!await choose(`${button.getAttribute('aria-label')}?`, text, ['Revoke'], 'critical')) return '';
  await request('DELETE', `/.dfs/tokens/${button.dataset.id}`);
  if (!isCurrent) return 'Revoked the token.';
  location.assign(`${location.origin}/.dfs/login`);
  return '';
}

// A browser uses the password in https://user:TOKEN@host/ only after a Basic challenge, which pages do not send.
export function logInFromUrl(form) {
  const { password } = new URL(document.URL);
  if (!password) return;
  form.elements.token.value = password;
  form.action = location.origin + form.getAttribute('action');
  form.submit();
}
