import type { JSX } from 'preact';
import { bucketsOf, stretchesOf, waitsOf } from '../record/lanes.ts';
import type { Player } from './player.ts';

const WIDTH = 1000;
const ROW = 10;
const GAP = 4;
/** The number of intervals into which client requests are grouped. */
const BUCKETS = 150;
const BAR_MS_MAX = 1500;

/** Draws the run over time: each node's role, the interventions and the clients' latency. */
export function Timeline({ player }: { readonly player: Player }): JSX.Element {
  const x = (100 * player.nowMs.value) / player.spanMs;
  return (
    <div class="timeline">
      <ul class="names" aria-hidden="true">
        {player.names.map((name) => (
          <li key={name}>{name}</li>
        ))}
        <li>clients</li>
      </ul>
      <div
        class="lanes"
        onPointerDown={(event) => {
          event.currentTarget.setPointerCapture(event.pointerId);
          player.seek(instantOf(event, player.spanMs));
        }}
        onPointerMove={(event) => {
          if (event.buttons > 0) player.seek(instantOf(event, player.spanMs));
        }}
        onPointerUp={() => player.releaseSlider()}
      >
        <Lanes player={player} />
        <div class="later" style={{ left: `${x}%` }} />
        <div class="playhead" style={{ left: `${x}%` }} />
      </div>
    </div>
  );
}

function instantOf(event: { readonly clientX: number; readonly currentTarget: HTMLElement }, spanMs: number): number {
  const { left, width } = event.currentTarget.getBoundingClientRect();
  return ((event.clientX - left) / width) * spanMs;
}

/** A separate component, so that it re-renders only when the recording changes, not on every animation frame. */
function Lanes({ player }: { readonly player: Player }): JSX.Element {
  void player.version.value;
  const { names, recording, spanMs } = player;
  const x = (atMs: number): number => (WIDTH * atMs) / spanMs;
  const height = (names.length + 1) * (ROW + GAP);
  const led = names.filter((name) => stretchesOf(recording, name, names).some(({ look }) => look === 'leader'));
  const title = `Timeline of the run. Leaders so far: ${led.join(', ') || 'none'}`;
  return (
    <svg viewBox={`0 0 ${WIDTH} ${height}`} preserveAspectRatio="none" role="img" aria-label={title}>
      {names.map((name, row) =>
        stretchesOf(recording, name, names).map(({ fromMs, toMs, look, isCutOff }) => (
          <rect
            key={`${name} ${fromMs} ${look}`}
            class={`${look} ${isCutOff ? 'cut-off' : ''}`}
            x={x(fromMs)}
            y={row * (ROW + GAP) + GAP / 2}
            width={Math.max(1, x(toMs) - x(fromMs))}
            height={ROW}
          />
        )),
      )}
      {waitsOf(recording.calls, recording.untilMs).map(([fromMs, toMs]) => (
        <rect
          key={`waits ${fromMs}`}
          class="failed"
          x={x(fromMs)}
          y={height - GAP / 2 - ROW}
          width={x(toMs) - x(fromMs)}
          height={ROW}
        />
      ))}
      {bucketsOf(recording.calls, spanMs, BUCKETS).map(({ answered, failed, waitedMs }, i) => {
        if (answered + failed === 0) return undefined;
        const size = Math.max(2, ROW * Math.min(1, waitedMs / BAR_MS_MAX));
        const bottom = height - GAP / 2;
        return (
          <rect
            key={i}
            class={failed > 0 ? 'failed' : 'answered'}
            x={(i * WIDTH) / BUCKETS}
            y={bottom - size}
            width={WIDTH / BUCKETS - 1}
            height={size}
          />
        );
      })}
      {player.link.value.interventions.map(({ atMs, kind, node }) => (
        <line key={`${atMs} ${kind} ${node}`} class="done" x1={x(atMs)} x2={x(atMs)} y1={0} y2={height} />
      ))}
    </svg>
  );
}
