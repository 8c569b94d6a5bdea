// Requests to the gateway. Paths are percent-encoded throughout: a name is bytes, and need not be text.

export class Failure extends Error {
  constructor(status, body = '') {
    const silent = 'The gateway does not answer. Check your connection and try again.';
    super(status === 0 ? silent : body.trim() || `The gateway answered with error ${status}.`);
    this.status = status;
  }
}

// Resolves to the answer's text. Rejects with a Failure, or with the signal's reason.
// Not by fetch(), which does not tell how far an upload is.
export function request(
    method, path, {headers = {}, body = null, signal, onProgress, onWarning, timeoutMs = 0} = {}) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const xhr = new XMLHttpRequest();
    const abort = () => xhr.abort();
    xhr.open(method, location.origin + path);
    xhr.timeout = timeoutMs;
    for (const [name, value] of Object.entries({ Accept: 'text/plain', ...headers })) xhr.setRequestHeader(name, value);
    xhr.setRequestHeader('X-Requested-With', 'dfs-page'); // a 401 then opens no password dialog
    xhr.setRequestHeader('DFS-Page-Token', document.querySelector('header').dataset.token);
    if (onProgress) xhr.upload.onprogress = (event) => onProgress(event.loaded);
    xhr.onloadend = () => {
      signal?.removeEventListener('abort', abort);
      const warning = xhr.getResponseHeader('DFS-Warning');
      if (warning) onWarning?.(decodeURIComponent(warning));
      if (signal?.aborted) reject(signal.reason);
      else if (xhr.status === 207) reject(new Failure(207, 'Only a part of it could be done. Check your rights to the rest.'));
      else if (xhr.status >= 200 && xhr.status < 300) resolve(xhr.responseText);
      else reject(new Failure(xhr.status, reasonIn(xhr)));
    };
    signal?.addEventListener('abort', abort);
    xhr.send(body);
  });
}

// Whether it went through; false if it was refused with that status.
export async function unless(status, asked) {
  try {
    await asked;
    return true;
  } catch (failure) {
    if (failure.status !== status) throw failure;
    return false;
  }
}

export const parsePage = (text) => new DOMParser().parseFromString(text, 'text/html');

function reasonIn(xhr) {
  const isPage = xhr.getResponseHeader('Content-Type')?.startsWith('text/html');
  return isPage ? parsePage(xhr.responseText).querySelector('#reason')?.textContent : xhr.responseText;
}
