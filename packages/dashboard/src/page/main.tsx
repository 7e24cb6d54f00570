import { signal } from '@preact/signals';
import { render } from 'preact';
import { hasTokenInFragment, takeAccessToken } from './access-token.ts';
import { App } from './app.tsx';

/** The open view is kept in the URL fragment, so that links can be shared and the back button works. */
const hash = signal(location.hash);
addEventListener('hashchange', () => {
  // A browser does not load the page again for a new fragment.
  if (hasTokenInFragment()) location.reload();
  else hash.value = location.hash;
});

void takeAccessToken().then(() => {
  hash.value = location.hash;
  render(<App hash={hash} />, document.body);
});
