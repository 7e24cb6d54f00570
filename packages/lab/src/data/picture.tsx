import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { HEIGHT, NODE_RADIUS, type Point, positionsOf, WIDTH } from '../page/geometry.ts';
import { type Choice, ChoiceMenu } from '../parts/choice-menu.tsx';
import type { DataPlayer } from './player.ts';
import { type Act, COLOURS, GOODS } from './run/acts.ts';
import { type Frame, holdsHint, KEY_PARTITION, type SeenProcess } from './run/frame.ts';

/** Draws the processes, their data and their suspicions. Clicking a process opens its menu of actions. */
export function Picture({ player }: { readonly player: DataPlayer }): JSX.Element {
  const chosen = useSignal<string | undefined>(undefined);
  const picture = useRef<HTMLDivElement>(null);
  const { frame, isComputing } = player;
  const processes = frame?.processes ?? [];
  const places = positionsOf(processes.map(({ name }) => name));
  const found = processes.find(({ name }) => name === chosen.value);
  const close = (): void => {
    picture.current?.querySelector<HTMLElement>(`[data-node="${chosen.value}"]`)?.focus();
    chosen.value = undefined;
  };
  return (
    <section class="ring" aria-label="Processes">
      <div class={isComputing ? 'picture computing' : 'picture'} ref={picture} aria-busy={isComputing}>
        <svg
          viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
          role="img"
          aria-label="Connections and suspicions between the processes"
        >
          {frame !== undefined && <Lines frame={frame} places={places} />}
          {frame !== undefined &&
            processes.map((process) => (
              <Mark key={process.name} process={process} frame={frame} place={places.get(process.name)!} />
            ))}
        </svg>
        {processes.map((process) => (
          <button
            key={process.name}
            type="button"
            class="node-button"
            style={percent(places.get(process.name)!)}
            data-node={process.name}
            aria-label={`${process.name}: ${saidOf(process, frame!)}`}
            aria-haspopup="menu"
            aria-expanded={process.name === chosen.value}
            onClick={() => {
              chosen.value = chosen.value === process.name ? undefined : process.name;
            }}
          />
        ))}
        {found !== undefined && (
          <ChoiceMenu
            name={found.name}
            place={places.get(found.name)!}
            choices={choicesOf(found, player.link.value.acts)}
            act={(kind) => {
              player.act({ kind, node: found.name, value: nextValue(kind, player.link.value.acts) });
              close();
            }}
            close={close}
          />
        )}
      </div>
      <ul class="legend" aria-label="Legend">
        {player.link.value.copies > 0 && <li class="keeps">replica of the cart</li>}
        {player.link.value.copies > 0 && <li class="lends">holds a hint for an unreachable replica</li>}
        <li class="doubts">suspected of failure</li>
      </ul>
    </section>
  );
}

const percent = ({ x, y }: Point): { readonly left: string; readonly top: string } => ({
  left: `${(100 * x) / WIDTH}%`,
  top: `${(100 * y) / HEIGHT}%`,
});

function Lines({
  frame: { processes },
  places,
}: {
  readonly frame: Frame;
  readonly places: ReadonlyMap<string, Point>;
}): JSX.Element {
  const pairs = processes.flatMap((one, i) => processes.slice(i + 1).map((other) => [one, other] as const));
  return (
    <g class="lines">
      {pairs.map(([one, other]) => {
        const [from, to] = [places.get(one.name)!, places.get(other.name)!];
        const isDoubted = one.suspects.includes(other.name) || other.suspects.includes(one.name);
        const look = isDoubted ? 'doubt' : one.isCutOff === other.isCutOff ? 'open' : 'cut';
        return <line key={`${one.name} ${other.name}`} class={look} x1={from.x} y1={from.y} x2={to.x} y2={to.y} />;
      })}
    </g>
  );
}

/** Returns a one-word status, or an empty string for a healthy process. */
function stateOf({ state, isCutOff, name }: SeenProcess, { processes }: Frame): string {
  if (state === 'down') return 'down';
  if (state === 'paused') return 'paused';
  if (isCutOff) return 'isolated';
  return processes.some(({ suspects }) => suspects.includes(name)) ? 'suspected' : '';
}

/** Formats a process's data as short lines for its label. */
function linesOf({ cart = [], colour = [] }: SeenProcess): readonly string[] {
  const lines: string[] = [];
  for (let i = 0; i < cart.length; i += 3) lines.push(cart.slice(i, i + 3).join(', '));
  if (colour.length > 0) lines.push(colour.join(' or '));
  return lines;
}

function saidOf(process: SeenProcess, frame: Frame): string {
  const { cart = [], colour = [] } = process;
  const has = [...cart, colour.join(' or ')].filter(Boolean).join(', ') || 'nothing';
  return `${stateOf(process, frame) || 'healthy'}, has ${has}`;
}

function Mark({
  process,
  frame,
  place,
}: {
  readonly process: SeenProcess;
  readonly frame: Frame;
  readonly place: Point;
}): JSX.Element {
  const { name, state, isCutOff, colour = [] } = process;
  const word = stateOf(process, frame);
  const isOwner = frame.parts[KEY_PARTITION]?.owners.includes(name) ?? true;
  const role = holdsHint(frame, process) ? 'lends' : isOwner ? 'keeps' : '';
  const lines = linesOf(process);
  return (
    <g class={`node ${state} ${role} ${isCutOff ? 'cut-off' : ''}`} transform={`translate(${place.x} ${place.y})`}>
      <circle class="body" r={NODE_RADIUS} />
      <text class="name" y={word === '' ? 6 : -2}>
        {name}
      </text>
      <text class="role" y={16}>
        {word}
      </text>
      {lines.map((line, i) => (
        <text
          key={line}
          class={i === lines.length - 1 && colour.length > 1 ? 'value siblings' : 'value'}
          y={NODE_RADIUS + 20 + 18 * i}
        >
          {line}
        </text>
      ))}
    </g>
  );
}

/** Returns the first item or colour that has not been used yet, and then cycles through them. */
const nextOf = (kind: 'add' | 'paint', acts: readonly Act[]): string => {
  const values = kind === 'add' ? GOODS : COLOURS;
  return values.find((value) => !acts.some((act) => act.value === value)) ?? values[acts.length % values.length]!;
};

const nextValue = (kind: Act['kind'], acts: readonly Act[]): string | undefined =>
  kind === 'add' || kind === 'paint' ? nextOf(kind, acts) : undefined;

function choicesOf({ state, isCutOff }: SeenProcess, acts: readonly Act[]): readonly Choice<Act['kind']>[] {
  const network: Choice<Act['kind']> = isCutOff
    ? { kind: 'mend', text: 'Reconnect', means: 'end its network partition' }
    : { kind: 'cut', text: 'Disconnect', means: 'partition it from the others' };
  if (state === 'down') return [{ kind: 'start', text: 'Restart', means: 'start with empty memory' }, network];
  const kill: Choice<Act['kind']> = { kind: 'kill', text: 'Kill', means: 'stop it and erase its memory' };
  if (state === 'paused')
    return [{ kind: 'resume', text: 'Resume', means: 'continue where it was paused' }, kill, network];
  return [
    { kind: 'add', text: `Add ${nextOf('add', acts)} to the cart`, means: 'a write to a set' },
    { kind: 'paint', text: `Set the colour to ${nextOf('paint', acts)}`, means: 'a write to a register' },
    { kind: 'read', text: 'Read', means: 'query the replicas' },
    network,
    kill,
    { kind: 'pause', text: 'Pause', means: 'suspend it without its knowledge' },
  ];
}
