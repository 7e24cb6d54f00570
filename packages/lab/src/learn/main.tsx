import { effect, signal } from '@preact/signals';
import { render } from 'preact';
import { LearnApp } from './learn-app.tsx';
import { stepIn } from './steps.ts';

const open = signal(stepIn(location.hash));
addEventListener('hashchange', () => {
  open.value = stepIn(location.hash);
});
effect(() => {
  document.title = `${open.value?.title ?? 'Experiments'} · Quorate lab`;
});

render(<LearnApp open={open} />, document.body);
