/**
 * The access token arrives in the page's URL, and moves to local storage so that shared links do not contain it. A
 * cookie would not do, because browsers send it to every port of the host, including those of other users.
 */
import type { Session } from '../views.ts';

const KEY = 'quorate-token';
const CHECK_TIMEOUT_MS = 5000;

/** A token that stays in the URL, because it could not be checked or stored. */
let ownToken: string | null = null;

function storedToken(): string | null {
  try {
    return localStorage.getItem(KEY);
  } catch {
    return null;
  }
}

const headersOf = (token: string | null): Record<string, string> =>
  token === null ? {} : { 'x-quorate-token': token };

/** The storage is read for each request, so that a new token also reaches the tabs that are open. */
export const tokenHeaders = (): Record<string, string> => headersOf(ownToken ?? storedToken());

/** Returns what a token allows: 0 for nothing, 1 for reading and 2 for changes. Rejects if the server does not say. */
async function accessOf(token: string): Promise<number> {
  const response = await fetch(`${location.origin}${location.pathname}?api=session`, {
    headers: { 'x-quorate-dashboard': '1', ...headersOf(token) },
    signal: AbortSignal.timeout(CHECK_TIMEOUT_MS),
  });
  if (response.status === 403) return 0;
  if (!response.ok) throw new Error(`unexpected HTTP status ${response.status}`);
  return ((await response.json()) as Session).isReadOnly ? 1 : 2;
}

/** Users add the token to the end of the URL, which is after its fragment. */
const IN_FRAGMENT = /[?&]token=([^?&]*)/;

export const hasTokenInFragment = (): boolean => IN_FRAGMENT.test(location.hash);

/** Stores the token of the URL, unless the stored one allows more. Never rejects. */
export async function takeAccessToken(): Promise<void> {
  const url = new URL(location.href);
  const token = new URLSearchParams(IN_FRAGMENT.exec(url.hash)?.[0].slice(1) ?? url.search).get('token');
  if (token === null) return;
  url.hash = url.hash.replace(IN_FRAGMENT, '');
  try {
    const stored = storedToken() ?? token;
    if (stored === token || (await accessOf(token)) >= (await accessOf(stored))) localStorage.setItem(KEY, token);
    url.searchParams.delete('token');
  } catch {
    ownToken = token;
    url.searchParams.set('token', token);
  }
  history.replaceState(null, '', url);
}
