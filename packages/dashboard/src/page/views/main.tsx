import { render } from 'preact';
import { App } from './app.tsx';
import { currentRoute } from './route.ts';

render(<App route={currentRoute()} />, document.body);
