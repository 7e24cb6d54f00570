/**
 * A run of the CRDT simulation and a time in it, as encoded in the URL fragment:
 *
 *     #seed=1&nodes=5&copies=3&do=add.n1.tea@2500,cut.n2@4000&at=6000
 */
import { ACTS, type Act, COLOURS, GOODS } from './run/acts.ts';
import { STEP_MS } from './run/frame.ts';

export interface DataLink {
  readonly seed: string;
  /** The initial number of processes. */
  readonly nodes: number;
  /** The number of replicas of each key, or 0 for all processes. */
  readonly copies: number;
  /** Sorted by time. */
  readonly acts: readonly Act[];
  readonly atMs: number;
}

/** The default run adds two items, so that the page has something to show. */
export const DEFAULT_LINK: DataLink = {
  seed: '1',
  nodes: 5,
  copies: 3,
  acts: [
    { atMs: 2500, kind: 'add', node: 'n1', value: 'bread' },
    { atMs: 4000, kind: 'add', node: 'n4', value: 'tea' },
  ],
  atMs: 0,
};

export const NODES_MAX = 7;
const ACTS_MAX = 200;
const AT_MAX_MS = 3_600_000;
const ACT = /^([a-z]+)\.n([1-9])(?:\.([a-z]+))?@(\d{1,7})$/;

export function formatDataLink({ seed, nodes, copies, acts, atMs }: DataLink): string {
  const done = acts.map(({ kind, node, value, atMs }) => `${[kind, node, value].filter(Boolean).join('.')}@${atMs}`);
  return [`seed=${seed}`, `nodes=${nodes}`, `copies=${copies}`, `do=${done.join(',')}`, `at=${atMs}`].join('&');
}

/** Parses a URL fragment, with or without its `#`. Throws a `RangeError` that names the invalid field. */
export function readDataLink(text: string): DataLink {
  const fields = new URLSearchParams(text.replace(/^#/, ''));
  const number = (name: 'seed' | 'nodes' | 'copies' | 'at', min: number, max: number): number => {
    const given = fields.get(name);
    const value = given === null ? Number(name === 'at' ? 0 : DEFAULT_LINK[name]) : Number(given);
    if (given !== '' && Number.isInteger(value) && value >= min && value <= max) return value;
    throw new RangeError(`invalid lab link: ${name} must be a whole number from ${min} to ${max}`);
  };
  const done = fields.get('do');
  return {
    seed: String(number('seed', 0, Number.MAX_SAFE_INTEGER)),
    nodes: number('nodes', 1, NODES_MAX),
    copies: number('copies', 0, NODES_MAX),
    acts: done === null ? DEFAULT_LINK.acts : actsIn(done),
    atMs: onStep(number('at', 0, AT_MAX_MS)),
  };
}

export const onStep = (ms: number): number => Math.round(ms / STEP_MS) * STEP_MS;

function actsIn(text: string): readonly Act[] {
  const words = text.split(',').filter((word) => word !== '');
  if (words.length > ACTS_MAX) throw new RangeError(`invalid lab link: do has more than ${ACTS_MAX} entries`);
  return words.map(actIn).sort((a, b) => a.atMs - b.atMs);
}

function actIn(word: string): Act {
  const [, name, node, value, at] = ACT.exec(word) ?? [];
  const kind = ACTS.find((each) => each === name);
  const values: readonly (string | undefined)[] = kind === 'add' ? GOODS : kind === 'paint' ? COLOURS : [undefined];
  if (kind === undefined || Number(node) > NODES_MAX || !values.includes(value))
    throw new RangeError(`invalid lab link: do has ${JSON.stringify(word)}; expected something like add.n1.tea@2500`);
  return { atMs: onStep(Number(at)), kind, node: `n${node}`, value };
}
