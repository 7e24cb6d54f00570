import { effect, untracked } from '@preact/signals';
import { render } from 'preact';
import { App } from './app.tsx';
import { type DataLink, DEFAULT_LINK, readDataLink } from './link.ts';
import { DataPlayer } from './player.ts';

/** A link that cannot be understood opens the default, and says so. */
function linkOf(hash: string): { readonly link: DataLink; readonly problem: string | undefined } {
  try {
    return { link: readDataLink(hash), problem: undefined };
  } catch (error) {
    return { link: DEFAULT_LINK, problem: (error as Error).message };
  }
}

/** By then all have met. */
const BEGIN_MS = 2000;

const { link, problem } = linkOf(location.hash);
const player = new DataPlayer(new Worker('data-worker.js', { type: 'module' }), link);
player.problem.value = problem;
if (link.atMs === 0) {
  const wantsStillness = matchMedia('(prefers-reduced-motion: reduce)').matches;
  player.lookAt(wantsStillness ? (link.acts.at(-1)?.atMs ?? 0) + BEGIN_MS : BEGIN_MS);
  player.isPlaying.value = !wantsStillness;
}

// The address is always that of what is seen when something was last done.
let shown = player.link.value;
effect(() => {
  const next = player.link.value;
  if (next !== shown)
    history.pushState(
      undefined,
      '',
      untracked(() => player.hash),
    );
  shown = next;
});
addEventListener('popstate', () => {
  const opened = linkOf(location.hash);
  shown = opened.link;
  // A link to an instant shows that instant, also in a tab in which time was going by.
  if (opened.link.atMs !== 0) player.isPlaying.value = false;
  player.open(opened.link);
  player.problem.value = opened.problem;
});

let lastMs = performance.now();
function frame(nowMs: number): void {
  player.passed(nowMs - lastMs);
  lastMs = nowMs;
  requestAnimationFrame(frame);
}
requestAnimationFrame(frame);

render(<App player={player} />, document.body);
