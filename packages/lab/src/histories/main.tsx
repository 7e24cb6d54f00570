import { render } from 'preact';
import { App } from './app.tsx';
import { HistoryChecker } from './history-checker.ts';

const checker = new HistoryChecker();
addEventListener('dragover', (event) => event.preventDefault());
addEventListener('drop', (event) => {
  event.preventDefault();
  checker.openFirst(event.dataTransfer?.files);
});
render(<App checker={checker} />, document.body);
