/**
 * The access token arrives in the page's URL, and moves to local storage so that shared links do not contain it. A
 * cookie would not do, because browsers send it to every port of the host, including those of other users.
 */
const KEY = 'quorate-token';

let token: string | null = null;

/** Reads the token from the URL, or else from local storage. Call it once, when the page loads. */
export function takeAccessToken(): void {
  const url = new URL(location.href);
  token = url.searchParams.get('token');
  try {
    if (token === null) {
      token = localStorage.getItem(KEY);
      return;
    }
    localStorage.setItem(KEY, token);
    url.searchParams.delete('token');
    history.replaceState(null, '', url);
  } catch {
    // The browser blocks local storage, so the token stays in the URL.
  }
}

export const tokenHeaders = (): Record<string, string> => (token === null ? {} : { 'x-quorate-token': token });
