import { useComputed } from '@preact/signals';
import type { JSX } from 'preact';
import { foldRepeats } from '../record/fold-repeats.ts';
import { upTo } from '../record/recording.ts';
import { STEP_MS } from '../worker/protocol.ts';
import { SeekButton } from './seek-button.tsx';
import type { ViewProps } from './view-state.ts';

/** How many events are listed. Seek backwards to see older ones. */
const SHOWN_MAX = 40;

/** Lists the events so far, newest first. Clicking an event's time jumps to just before it. */
export function EventsView({ player }: ViewProps): JSX.Element {
  // Re-render only when the last event changes, not on every animation frame.
  const last = useComputed(() => {
    void player.version.value;
    return player.lines[upTo(player.lines, player.shownMs) - 1];
  }).value;
  const events = last === undefined ? [] : player.lines.slice(0, player.lines.lastIndexOf(last) + 1);
  const folded = foldRepeats(events);
  return (
    <>
      <ol class="told events" aria-live="polite">
        {folded
          .slice(-SHOWN_MAX)
          .reverse()
          .map(({ sentence: { atMs, about, text }, times }, index) => (
            <li key={folded.length - index} class={about}>
              <SeekButton player={player} atMs={atMs} toMs={atMs - STEP_MS} />
              <span>
                {text}
                {times > 1 && ` (${times} times)`}
              </span>
            </li>
          ))}
      </ol>
      {events.length === 0 && <p class="hint">The nodes have just started. The first election will begin soon.</p>}
    </>
  );
}
