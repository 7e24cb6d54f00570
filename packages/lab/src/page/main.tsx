import { effect, untracked } from '@preact/signals';
import { render } from 'preact';
import { DEFAULT_LINK, formatLink, type LabLink, readLink } from '../link/lab-link.ts';
import { keepRun } from '../parts/last-run.ts';
import { App } from './app.tsx';
import { Player } from './player.ts';
import { ViewState } from './view-state.ts';

/** Parses the URL fragment. An invalid one falls back to the default run, with an error to display. */
function linkOf(hash: string): { readonly link: LabLink; readonly problem: string | undefined } {
  try {
    return { link: readLink(hash), problem: undefined };
  } catch (error) {
    return { link: DEFAULT_LINK, problem: (error as Error).message };
  }
}

const { link, problem } = linkOf(location.hash);
const player = new Player(new Worker('worker.js', { type: 'module' }), link);
player.problem.value = problem;

const viewState = new ViewState();

/** Playback starts here, when a leader has been elected. */
const BEGIN_MS = 1500;
const prefersReducedMotion = matchMedia('(prefers-reduced-motion: reduce)').matches;
/** A link with random faults usually comes from a failing test, so run it to the end and open the verdict. */
function judgeIfUnderFaults({ families, atMs }: LabLink): void {
  if (families === undefined || atMs !== 0) return;
  viewState.panel.value = 'verdict';
  player.seekToEnd();
}
judgeIfUnderFaults(link);
if (link.families === undefined && link.atMs === 0) {
  player.seek(BEGIN_MS);
  if (!prefersReducedMotion) player.play();
}

// Each intervention adds an entry to the browser's history, so that the back button undoes it.
let shown = link;
effect(() => {
  const next = player.link.value;
  if (next.interventions !== shown.interventions) {
    const atMs = untracked(() => player.stepMs);
    history.replaceState(undefined, '', `#${formatLink({ ...shown, atMs })}`);
    history.pushState(undefined, '', `#${formatLink({ ...next, atMs })}`);
  }
  shown = next;
});
addEventListener('hashchange', () => {
  const opened = linkOf(location.hash);
  shown = opened.link;
  // A link to a specific time pauses playback there.
  if (opened.link.atMs !== 0) player.pause();
  player.open(opened.link);
  player.problem.value = opened.problem;
  judgeIfUnderFaults(opened.link);
});

addEventListener('pagehide', () => keepRun(player.hash()));

let lastMs = performance.now();
function frame(nowMs: number): void {
  player.passed(nowMs - lastMs);
  lastMs = nowMs;
  requestAnimationFrame(frame);
}
requestAnimationFrame(frame);

render(<App player={player} viewState={viewState} />, document.body);
