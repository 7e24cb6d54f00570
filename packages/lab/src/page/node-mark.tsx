import type { JSX } from 'preact';
import { countOf } from '../parts/count-of.ts';
import type { NodeView } from '../record/recording.ts';
import { arc, HEIGHT, NODE_RADIUS, type Point, WIDTH } from './geometry.ts';

/** The longest election timeout in the default scenario, which is drawn as a full circle. */
const ELECTION_TIMEOUT_MAX_MS = 1200;

/** Draws one node. */
export function NodeMark({
  node,
  nowMs,
  place,
}: {
  readonly node: NodeView;
  readonly nowMs: number;
  readonly place: Point;
}): JSX.Element {
  const { name, seen } = node;
  const state = stateOf(node);
  const [word, ...others] = state.text.split(' ');
  return (
    <g class={`node ${state.look} ${node.isCutOff ? 'cut-off' : ''}`} transform={`translate(${place.x} ${place.y})`}>
      <circle class="body" r={NODE_RADIUS} />
      <ElectionTimeout node={node} nowMs={nowMs} />
      <text class="name" y={others.length > 0 ? -10 : -4}>
        {name}
      </text>
      <text class="role" y={others.length > 0 ? 8 : 15}>
        {word}
        <tspan x={0} dy="1em">
          {others.join(' ')}
        </tspan>
      </text>
      {seen !== undefined && state.look !== 'down' && (
        <text class="term" y={NODE_RADIUS + 20}>
          term {seen.term} · {countOf(seen.lastIndex, 'entry', 'entries')}
        </text>
      )}
    </g>
  );
}

/** A transparent button over a drawn node, for clicks, keyboard focus and screen readers. */
export function NodeButton({
  node,
  place,
  isComputing = false,
  isChosen,
  choose,
}: {
  readonly node: NodeView;
  readonly place: Point;
  /** True while the node's state at the requested time is still being computed. */
  readonly isComputing?: boolean;
  readonly isChosen: boolean;
  choose(): void;
}): JSX.Element {
  const { look, text } = stateOf(node);
  const { term = 0, lastIndex = 0 } = node.seen ?? {};
  const said = `${text}${node.isCutOff ? ', isolated' : ''}, term ${term}, ${countOf(lastIndex, 'entry', 'entries')}`;
  return (
    <button
      type="button"
      class="node-button"
      style={{ left: `${(100 * place.x) / WIDTH}%`, top: `${(100 * place.y) / HEIGHT}%` }}
      data-node={node.name}
      data-role={isComputing ? 'computing' : look}
      aria-label={`${node.name}: ${isComputing ? 'computing' : said}`}
      aria-haspopup="menu"
      aria-expanded={isChosen}
      onClick={choose}
    />
  );
}

/** Draws a follower's remaining election timeout as an arc. */
function ElectionTimeout({
  node,
  nowMs,
}: {
  readonly node: NodeView;
  readonly nowMs: number;
}): JSX.Element | undefined {
  const { seen, process } = node;
  if (process !== 'running' || seen?.role !== 'follower' || seen.timerAtMs === undefined) return undefined;
  return <path class="election-timeout" d={arc(NODE_RADIUS + 5, (seen.timerAtMs - nowMs) / ELECTION_TIMEOUT_MAX_MS)} />;
}

export interface NodeState {
  readonly look: 'leader' | 'follower' | 'candidate' | 'paused' | 'down';
  readonly text: string;
}

export function stateOf({ process, seen, isStaleLeader }: NodeView): NodeState {
  if (process === 'down') return { look: 'down', text: 'down' };
  if (process !== 'running') return { look: 'paused', text: 'paused' };
  switch (seen?.role) {
    case 'leader':
      return { look: 'leader', text: isStaleLeader ? 'stale leader' : 'leader' };
    case 'candidate':
    case 'pre-candidate':
      return { look: 'candidate', text: 'candidate' };
    case 'follower':
      return { look: 'follower', text: 'follower' };
    case undefined:
      return { look: 'follower', text: 'starting' };
  }
}
