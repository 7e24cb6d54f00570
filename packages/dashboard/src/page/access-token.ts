/**
 * The access token arrives in the page's URL, and moves to local storage so that shared links do not contain it. A
 * cookie would not do, because browsers send it to every port of the host, including those of other users.
 */
const KEY = 'quorate-token';

function takeToken(): string | null {
  const url = new URL(location.href);
  const token = url.searchParams.get('token');
  try {
    if (token === null) return localStorage.getItem(KEY);
    localStorage.setItem(KEY, token);
    url.searchParams.delete('token');
    history.replaceState(null, '', url);
  } catch {
    // The browser blocks local storage, so the token stays in the URL.
  }
  return token;
}

const token = takeToken();

export const TOKEN_HEADERS: Readonly<Record<string, string>> = token === null ? {} : { 'x-quorate-token': token };
