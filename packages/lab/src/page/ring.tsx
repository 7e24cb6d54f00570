import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import type { NodeView } from '../record/recording.ts';
import { HEIGHT, type Point, positionsOf, WIDTH } from './geometry.ts';
import { Menu } from './menu.tsx';
import { Messages } from './messages.tsx';
import { NodeButton, NodeMark } from './node-mark.tsx';
import type { Player } from './player.ts';
import { inSeconds } from './seek-button.tsx';
import type { ViewState } from './view-state.ts';

/** Draws the nodes, their connections and the messages in flight. Clicking a node opens its menu of actions. */
export function Ring({ player, viewState }: { readonly player: Player; readonly viewState: ViewState }): JSX.Element {
  void player.version.value;
  const chosen = useSignal<string | undefined>(undefined);
  const marks = useRef<HTMLDivElement>(null);
  const { names, recording } = player;
  const nowMs = player.shownMs;
  const { isComputing } = player;
  const places = positionsOf(names);
  const nodes = names.map((name) => recording.nodeAt(name, nowMs, names));
  const chosenNode = nodes.find(({ name }) => name === chosen.value);
  const close = (): void => {
    const name = chosen.value;
    chosen.value = undefined;
    marks.current?.querySelector<HTMLElement>(`[data-node="${name}"]`)?.focus();
  };
  return (
    <section class="ring" aria-label="Cluster">
      <div class={isComputing ? 'picture computing' : 'picture'} ref={marks} aria-busy={isComputing}>
        <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label="Connections and messages between the nodes">
          <Lines player={player} nodes={nodes} places={places} />
          {nodes.map((node) => (
            <NodeMark key={node.name} node={node} nowMs={nowMs} place={places.get(node.name)!} />
          ))}
        </svg>
        <Messages messages={recording.inFlightAt(nowMs)} nowMs={nowMs} places={places} />
        {nodes.map((node) => (
          <NodeButton
            key={node.name}
            node={node}
            place={places.get(node.name)!}
            isComputing={isComputing}
            isChosen={node.name === chosen.value}
            choose={() => {
              chosen.value = chosen.value === node.name ? undefined : node.name;
              viewState.machine.value = node.name;
            }}
          />
        ))}
        {isComputing && <p class="progress">Computing: {inSeconds(nowMs)}</p>}
        {chosenNode !== undefined && (
          <Menu
            isDisconnected={isDisconnected(player, chosenNode.name)}
            isTooLate={!player.acceptsInterventions}
            node={chosenNode}
            place={places.get(chosenNode.name)!}
            act={(kind) => {
              player.intervene(kind, chosenNode.name);
              close();
            }}
            close={close}
          />
        )}
      </div>
      <Legend />
    </section>
  );
}

/** Draws a line between each pair of nodes, dashed if they cannot reach each other. */
function Lines({
  player,
  nodes,
  places,
}: {
  readonly player: Player;
  readonly nodes: readonly NodeView[];
  readonly places: ReadonlyMap<string, Point>;
}): JSX.Element {
  const nowMs = player.shownMs;
  const pairs = nodes.flatMap((one, i) => nodes.slice(i + 1).map((other) => [one.name, other.name] as const));
  return (
    <g class="lines">
      {pairs.map(([one, other]) => {
        const [from, to] = [places.get(one)!, places.get(other)!];
        const isOpen = player.recording.isOpenAt(one, other, nowMs) && player.recording.isOpenAt(other, one, nowMs);
        return (
          <line key={`${one} ${other}`} class={isOpen ? 'open' : 'cut'} x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
        );
      })}
    </g>
  );
}

function Legend(): JSX.Element {
  return (
    <ul class="legend" aria-label="Legend">
      <li class="heartbeat">heartbeat</li>
      <li class="entries">log entries</li>
      <li class="vote">vote request</li>
      <li class="answer">response</li>
      <li class="lost">lost or delayed</li>
      <li class="waiting">election timeout</li>
    </ul>
  );
}

function isDisconnected({ link, shownMs }: Player, name: string): boolean {
  const own = link.value.interventions.filter(({ node, atMs }) => node === name && atMs <= shownMs);
  return own.findLast(({ kind }) => kind === 'cut' || kind === 'mend')?.kind === 'cut';
}
