import type { JSX } from 'preact';
import { WORDS } from './actions-view.tsx';
import type { Player } from './player.ts';
import { inSeconds } from './seek-button.tsx';

/**
 * After an action in the past, lists the later actions that it discarded, offers an undo, and compares the two runs.
 */
export function Discarded({ player }: { readonly player: Player }): JSX.Element | null {
  void player.version.value;
  const discarded = player.discarded.value;
  if (discarded === undefined) return null;
  const { acts, atMs, leaderlessMs } = discarded;
  const nowMs = player.leaderlessMs(atMs, player.shownMs);
  return (
    <p class="hint" role="status">
      Discarded: {acts.map((act) => `${act.node} is ${WORDS[act.kind]} at ${inSeconds(act.atMs)}`).join(', ')}.{' '}
      <button type="button" onClick={() => player.undo()}>
        Undo
      </button>
      {leaderlessMs !== undefined && (
        <>
          {' '}
          Time without a leader: {Math.round(leaderlessMs)} ms before,{' '}
          {nowMs === undefined ? '…' : `${Math.round(nowMs)} ms`} now.
        </>
      )}
    </p>
  );
}
