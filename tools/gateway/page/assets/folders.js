// A dialog for choosing a folder. It reads the gateway's own listings, which begin with the folders.

import { parsePage, request } from './requests.js';
import { isFolder, nameOf } from './view.js';
import { choose, element } from './widgets.js';

// Resolves to a percent-encoded path that ends in "/", or '' for none. The paths in `excluded` are not offered.
export async function askFolder(title, action, excluded, offersThisFolder = false) {
  const heading = element('p', {});
  const list = element('div', { id: 'folders', className: 'card' });
  const chosen = choose(title, element('div', {}, heading, list), [action]);
  const confirm = list.closest('form').querySelector('.primary');
  const link = (text, url) => element('button', { type: 'button', onclick: () => open(url) }, element('bdi', {}, text));
  let path;

  async function open(url) {
    [path] = url.split('?');
    confirm.disabled = true;
    list.replaceChildren();
    const links = path === '/' ? [] : [link('↑ Parent folder', path.replace(/[^/]*\/$/, ''))];
    try {
      const page = parsePage(await request('GET', url, { headers: { Accept: 'text/html' } }));
      heading.replaceChildren('To: ', ...[...page.querySelectorAll('.crumbs a')].flatMap((crumb) => [...crumb.childNodes, ' / ']));
      const rows = [...page.querySelectorAll('#listing tbody tr')];
      for (const row of rows.filter(isFolder)) {
        const inner = `${path}${row.dataset.name}/`;
        if (!excluded.includes(inner) && row.querySelector('.name a[href]')) links.push(link(`${nameOf(row)} /`, inner));
      }
      const next = page.querySelector('[rel=next]');
      if (next && rows.every(isFolder)) links.push(link('More…', next.getAttribute('href')));
      confirm.disabled = !page.querySelector('#upload') || (path === location.pathname && !offersThisFolder);
    } catch (failure) {
      heading.textContent = failure.message;
    }
    list.replaceChildren(...links);
    links[0]?.focus();
  }

  open(location.pathname);
  return (await chosen) && path;
}
