import type { JSX } from 'preact';
import type { DataPlayer } from './player.ts';
import { SPEEDS } from './player.ts';
import { STEP_MS } from './run/frame.ts';

const NAMES: Readonly<Record<(typeof SPEEDS)[number], string>> = {
  0.25: '4 times slower',
  1: 'real time',
  4: '4 times faster',
  15: '15 times faster',
};

export const inSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Playback controls: play, pause, seek and speed. */
export function Controls({ player }: { readonly player: DataPlayer }): JSX.Element {
  const isPlaying = player.isPlaying.value;
  return (
    <section class="time alone" aria-label="Time">
      <input
        type="range"
        aria-label="Simulated time"
        aria-valuetext={inSeconds(player.nowMs.value)}
        min={0}
        max={player.spanMs}
        step={STEP_MS}
        value={player.nowMs.value}
        onInput={(event) => player.seek(Number(event.currentTarget.value))}
      />
      <div class="controls">
        <button
          type="button"
          class="play"
          onClick={() => {
            player.isPlaying.value = !isPlaying;
          }}
        >
          {isPlaying ? 'Pause' : 'Play'}
        </button>
        <output class="now">{inSeconds(player.nowMs.value)}</output>
        <label class="speed">
          <span class="unseen">Speed</span>
          <select
            value={player.speed.value}
            onChange={(event) => {
              player.speed.value = Number(event.currentTarget.value);
            }}
          >
            {SPEEDS.map((speed) => (
              <option key={speed} value={speed}>
                {NAMES[speed]}
              </option>
            ))}
          </select>
        </label>
      </div>
    </section>
  );
}
