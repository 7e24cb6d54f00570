import { signal } from '@preact/signals';
import { render } from 'preact';
import { takeAccessToken } from './access-token.ts';
import { App } from './app.tsx';

/** The open view is kept in the URL fragment, so that links can be shared and the back button works. */
const hash = signal(location.hash);
addEventListener('hashchange', () => {
  hash.value = location.hash;
});

void takeAccessToken().then(() => render(<App hash={hash} />, document.body));
