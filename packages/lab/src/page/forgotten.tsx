import type { JSX } from 'preact';
import { WORDS } from './doings-view.tsx';
import type { Player } from './player.ts';
import { inSeconds } from './when.tsx';

/** After an act in the past: what no longer happens because of it, how to have it back, and how the two runs compare. */
export function Forgotten({ player }: { readonly player: Player }): JSX.Element | null {
  void player.version.value;
  const forgotten = player.forgotten.value;
  if (forgotten === undefined) return null;
  const { acts, atMs, leaderlessMs } = forgotten;
  const nowMs = player.leaderlessMs(atMs, player.shownMs);
  return (
    <p class="hint" role="status">
      No longer happens: {acts.map((act) => `${act.node} is ${WORDS[act.kind]} at ${inSeconds(act.atMs)}`).join(', ')}.{' '}
      <button type="button" onClick={() => player.undo()}>
        Undo
      </button>
      {leaderlessMs !== undefined && (
        <>
          {' '}
          No leader: {Math.round(leaderlessMs)} ms before, {nowMs === undefined ? '…' : `${Math.round(nowMs)} ms`} now.
        </>
      )}
    </p>
  );
}
