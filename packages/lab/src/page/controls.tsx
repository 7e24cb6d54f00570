import type { JSX } from 'preact';
import { STEP_MS } from '../worker/protocol.ts';
import { type Player, SPEEDS } from './player.ts';
import { inSeconds } from './seek-button.tsx';
import { Timeline } from './timeline.tsx';

const NAMES: Readonly<Record<(typeof SPEEDS)[number], string>> = {
  0.02: '50 times slower',
  0.05: '20 times slower',
  0.15: '7 times slower',
  0.5: 'half speed',
  1: 'real time',
  4: '4 times faster',
};

/** Playback controls: play, pause, step between events, seek and speed. */
export function Controls({ player }: { readonly player: Player }): JSX.Element {
  const isPlaying = player.isPlaying.value;
  const nowMs = player.nowMs.value;
  return (
    <section class="time" aria-label="Time">
      <Timeline player={player} />
      <input
        type="range"
        aria-label="Simulated time"
        aria-valuetext={inSeconds(nowMs)}
        min={0}
        max={player.spanMs}
        step={STEP_MS}
        value={nowMs}
        onInput={(event) => player.seek(Number(event.currentTarget.value))}
        onChange={() => player.releaseSlider()}
      />
      <div class="controls">
        <button type="button" class="play" onClick={() => (isPlaying ? player.pause() : player.play())}>
          {isPlaying ? 'Pause' : 'Play'}
        </button>
        <button type="button" aria-label="Previous event" onClick={() => player.toPrevious()}>
          ‹
        </button>
        <button type="button" aria-label="Next event" onClick={() => player.toNext()}>
          ›
        </button>
        <output class="now">{inSeconds(nowMs)}</output>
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
