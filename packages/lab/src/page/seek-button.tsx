import type { JSX } from 'preact';
import type { Player } from './player.ts';

/** A button that shows a time and seeks to it, or to `toMs` if that is set. */
export function SeekButton({
  player,
  atMs,
  toMs = atMs,
}: {
  readonly player: Player;
  readonly atMs: number;
  readonly toMs?: number;
}): JSX.Element {
  return (
    <button type="button" class="when" onClick={() => player.seek(toMs)} title="Jump to this time">
      {inSeconds(atMs)}
    </button>
  );
}

export function inSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}
