import { effect, untracked } from '@preact/signals';
import { render } from 'preact';
import { App } from './app.tsx';
import { type DataLink, DEFAULT_LINK, readDataLink } from './link.ts';
import { DataPlayer } from './player.ts';

/** Parses the URL fragment. An invalid one falls back to the default run, with an error to display. */
function linkOf(hash: string): { readonly link: DataLink; readonly problem: string | undefined } {
  try {
    return { link: readDataLink(hash), problem: undefined };
  } catch (error) {
    return { link: DEFAULT_LINK, problem: (error as Error).message };
  }
}

/** Playback starts here, when all processes have discovered each other. */
const BEGIN_MS = 2000;

const { link, problem } = linkOf(location.hash);
const player = new DataPlayer(new Worker('data-worker.js', { type: 'module' }), link);
player.problem.value = problem;
if (link.atMs === 0) {
  const prefersReducedMotion = matchMedia('(prefers-reduced-motion: reduce)').matches;
  player.seek(prefersReducedMotion ? (link.acts.at(-1)?.atMs ?? 0) + BEGIN_MS : BEGIN_MS);
  player.isPlaying.value = !prefersReducedMotion;
}

// Each action adds an entry to the browser's history, so that the URL reproduces the run.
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
  // A link to a specific time pauses playback there.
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
