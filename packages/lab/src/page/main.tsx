import { effect, untracked } from '@preact/signals';
import { render } from 'preact';
import { DEFAULT_LINK, formatLink, type LabLink, readLink } from '../link/lab-link.ts';
import { keepRun } from '../parts/last-run.ts';
import { App } from './app.tsx';
import { Looks } from './looks.ts';
import { Player } from './player.ts';

/** A link that cannot be understood opens the default, and says so. */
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

const looks = new Looks();

/** By then somebody leads, and there is something to see. */
const BEGIN_MS = 1500;
const wantsStillness = matchMedia('(prefers-reduced-motion: reduce)').matches;
/** A run under faults is opened for what is wrong with it. */
function judgeIfUnderFaults({ families, atMs }: LabLink): void {
  if (families === undefined || atMs !== 0) return;
  looks.panel.value = 'verdict';
  player.lookAtEnd();
}
judgeIfUnderFaults(link);
if (link.families === undefined && link.atMs === 0) {
  player.lookAt(BEGIN_MS);
  if (!wantsStillness) player.play();
}

// Whatever is done to a machine is a page of its own in the browser's history: the way back takes it back.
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
  // A link to an instant shows that instant, also in a tab in which time was going by.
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

render(<App player={player} looks={looks} />, document.body);
