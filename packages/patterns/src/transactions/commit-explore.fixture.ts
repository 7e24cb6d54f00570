/**
 * A model checker for one transaction with a coordinator and two participants. Messages stay in the network, so each
 * may arrive late, repeatedly, in any order, or never. Each node may crash at any time, losing any part of its unforced
 * writes. Time is not part of the state: a tick fires every timer. The state space is therefore finite, and is explored
 * completely.
 *
 * Node states are numbered. Each transition is computed once, by replaying the node's inputs since its last start.
 */
import { Instant } from '../base/index.ts';
import type { CommitCoordinatorInput, CommitParticipantInput } from './index.ts';
import { CommitCoordinator, CommitParticipant } from './index.ts';

export interface ShownEffect {
  readonly kind: string;
  readonly ticket?: number;
  readonly forced?: boolean;
  readonly record?: unknown;
  readonly to?: string;
  readonly message?: unknown;
  readonly outcome?: string;
}
/** An untyped, untimed view of a kernel. */
export interface Station {
  step(input: unknown, now: Instant, out: ShownEffect[]): void;
  /** The state that determines its behaviour. */
  shown(): unknown;
  /** Undefined if the transaction is unknown or has ended. */
  readonly phase: string | undefined;
}
export type MakeStation = (name: string) => Station;

const T = 't';
const names = ['c', 'p1', 'p2'] as const;

export const soundStations: MakeStation = (name) => {
  if (name === 'c') {
    const kernel = new CommitCoordinator({ votesMs: 1e12, retryMs: 1 });
    return {
      get phase() {
        return kernel.transactions.get(T)?.phase;
      },
      step: (input, now, out) => kernel.step(input as CommitCoordinatorInput, now, out as never),
      shown: () => {
        const state = kernel.transactions.get(T);
        if (state?.phase === 'collecting') return [state.phase, [...state.votes].sort()];
        return state?.phase === 'committed' ? [state.phase, [...state.waitsFor].sort()] : [state?.phase];
      },
    };
  }
  const kernel = new CommitParticipant<string>({ self: name, activeMs: 1, inquiryMs: 1 });
  return {
    get phase() {
      return kernel.transactions.get(T)?.phase;
    },
    step: (input, now, out) => kernel.step(input as CommitParticipantInput<string>, now, out as never),
    shown: () => [kernel.transactions.get(T), kernel.ended(T)],
  };
};

interface NodeState {
  readonly inputs: readonly unknown[];
  readonly durable: readonly unknown[];
  readonly tail: readonly { readonly forced: boolean; readonly ticket: number; readonly record: unknown }[];
  readonly isAsked: boolean;
  /** Every outcome that the application or resource manager has ever seen. */
  readonly told: string;
  /** The vote that it has cast, if any. */
  readonly voted: string;
  readonly phase: string | undefined;
}

interface Led {
  readonly to: number;
  readonly sent: number;
}

/**
 * A transition. `crash 1`: a crash that one unforced record survives. `vote yes`: the resource manager's vote. A
 * number: the delivery of that message.
 */
type Move = string | number;

export class Exploration {
  readonly #make: MakeStation;
  readonly #messages: string[] = [];
  readonly #ids = new Map<string, number>();
  /** For each node, a bit set of the messages addressed to it. */
  readonly #inbox = [0, 0, 0];
  readonly #states: NodeState[][] = [[], [], []];
  readonly #numbers: Map<string, number>[] = [new Map(), new Map(), new Map()];
  /** The cached transitions, by node and state. */
  readonly #led: Map<Move, Led>[][] = [[], [], []];
  readonly #movesOf: Move[][][] = [[], [], []];
  readonly #votes: readonly string[];

  constructor(votes: readonly string[], make: MakeStation = soundStations) {
    this.#votes = votes;
    this.#make = make;
  }

  get messages(): readonly string[] {
    return this.#messages;
  }

  node(node: number, state: number): NodeState {
    return this.#states[node]![state]!;
  }

  /** The initial state: both participants are active, and the coordinator has just been asked to commit. */
  start(): number[] {
    let sent = 0;
    const nodes = names.map((name, node) => {
      const blank: NodeState = { inputs: [], durable: [], tail: [], isAsked: false, told: '', voted: '', phase: '' };
      const first =
        name === 'c'
          ? { kind: 'commit', transaction: T, participants: ['p1', 'p2'], hasUpdates: false }
          : { kind: 'enlist', transaction: T, coordinator: 'c' };
      const begun = this.#feed(node, blank, { kind: 'recover', records: [] });
      const state = this.#feed(node, begun.state, first);
      sent |= state.sent;
      return this.#intern(node, state.state);
    });
    return [...nodes, sent];
  }

  /** The moves possible at a node in this state, other than message deliveries. */
  movesOf(node: number, state: number): readonly Move[] {
    return this.#movesOf[node]![state]!;
  }

  /** 1: commit, 2: abort, 3: both. */
  toldMask(node: number, state: number): number {
    const { told } = this.node(node, state);
    return (told.includes('commit') ? 1 : 0) | (told.includes('abort') ? 2 : 0);
  }

  #listMoves({ tail, isAsked }: NodeState): Move[] {
    const moves: Move[] = ['tick', 'abort'];
    for (let survive = 0; survive <= tail.length; survive++) moves.push(`crash ${survive}`);
    if (tail.length > 0) moves.push('sync');
    if (isAsked) for (const vote of this.#votes) moves.push(`vote ${vote}`);
    return moves;
  }

  /** The messages of the set `sent` that are for this node. */
  arrivals(node: number, sent: number): number[] {
    const ids: number[] = [];
    for (let rest = sent & this.#inbox[node]!; rest !== 0; rest &= rest - 1) ids.push(31 - Math.clz32(rest & -rest));
    return ids;
  }

  move(node: number, state: number, move: Move): Led {
    const known = this.#led[node]![state]!.get(move);
    if (known !== undefined) return known;
    const made = this.#makeMove(node, this.node(node, state), move);
    const found = { to: this.#intern(node, made.state), sent: made.sent };
    this.#led[node]![state]!.set(move, found);
    return found;
  }

  #makeMove(node: number, state: NodeState, move: Move): { state: NodeState; sent: number } {
    if (typeof move === 'number') {
      const [from, , json] = split(this.#messages[move]!);
      return this.#feed(node, state, { kind: 'message', from, message: JSON.parse(json) });
    }
    const [kind, argument] = move.split(' ') as [string, string];
    if (kind === 'crash') {
      const durable = [...state.durable, ...state.tail.slice(0, Number(argument)).map(({ record }) => record)];
      // A crash rolls back a transaction that is neither prepared nor read-only, which counts as an abort.
      const isLost = node > 0 && durable.length === 0 && state.voted !== 'read-only';
      const told = isLost ? both(state.told, 'abort') : state.told;
      const dead: NodeState = { ...state, inputs: [], durable, tail: [], isAsked: false, told };
      return this.#feed(node, dead, { kind: 'recover', records: durable });
    }
    if (kind === 'sync') {
      const durable = [...state.durable, ...state.tail.map(({ record }) => record)];
      const ticket = Math.max(...state.tail.map((each) => each.ticket));
      return this.#feed(node, { ...state, durable, tail: [] }, { kind: 'recorded', ticket });
    }
    if (kind === 'vote') {
      const voted = { ...state, isAsked: false, voted: argument };
      return this.#feed(node, voted, { kind: 'voted', transaction: T, vote: argument, work: 'w' });
    }
    if (kind === 'abort') return this.#feed(node, state, { kind: 'abort', transaction: T, participants: ['p1', 'p2'] });
    return this.#feed(node, state, { kind: 'tick' });
  }

  #feed(node: number, state: NodeState, input: unknown): { state: NodeState; sent: number } {
    const inputs = [...state.inputs, input];
    const station = this.#make(names[node]!);
    const out: ShownEffect[] = [];
    for (const [i, each] of inputs.entries()) {
      out.length = 0;
      station.step(each, Instant.of(i * 1e6), out);
    }
    let { tail, isAsked, told } = state;
    let sent = 0;
    for (const effect of out) {
      if (effect.kind === 'record')
        tail = [...tail, { forced: effect.forced!, ticket: effect.ticket!, record: effect.record }];
      else if (effect.kind === 'presume')
        sent |= 1 << this.#idOf(`c ${effect.to} ${JSON.stringify({ kind: 'abort', transaction: T })}`);
      else if (effect.kind === 'send')
        sent |= 1 << this.#idOf(`${names[node]} ${effect.to} ${JSON.stringify(effect.message)}`);
      else if (effect.kind === 'prepare') isAsked = true;
      else if (effect.kind === 'outcome') told = both(told, effect.outcome!);
      else if (effect.kind === 'commit' || effect.kind === 'abort') {
        told = both(told, effect.kind);
        isAsked = false;
      }
    }
    return { state: { ...state, inputs, tail, isAsked, told, phase: station.phase }, sent };
  }

  #idOf(message: string): number {
    let id = this.#ids.get(message);
    if (id === undefined) {
      id = this.#messages.push(message) - 1;
      if (id > 30) throw new Error('more than 31 messages do not fit into a set of bits');
      this.#ids.set(message, id);
      this.#inbox[names.indexOf(split(message)[1] as 'c')]! |= 1 << id;
    }
    return id;
  }

  #intern(node: number, state: NodeState): number {
    const station = this.#make(names[node]!);
    for (const [i, each] of state.inputs.entries()) station.step(each, Instant.of(i * 1e6), []);
    const { durable, isAsked, told, voted } = state;
    const tail = state.tail.map(({ forced, record }) => ({ forced, record }));
    const shown = JSON.stringify([station.shown(), durable, tail, isAsked, told, voted]);
    const numbers = this.#numbers[node]!;
    let number = numbers.get(shown);
    if (number === undefined) {
      number = this.#states[node]!.push(state) - 1;
      this.#led[node]!.push(new Map());
      this.#movesOf[node]!.push(this.#listMoves(state));
      numbers.set(shown, number);
    }
    return number;
  }
}

function split(message: string): [string, string, string] {
  const first = message.indexOf(' ');
  const second = message.indexOf(' ', first + 1);
  return [message.slice(0, first), message.slice(first + 1, second), message.slice(second + 1)];
}

function both(told: string, more: string): string {
  return told === '' || told === more ? more : 'commit and abort';
}

interface Report {
  readonly states: number;
  /** The trace to the first state with conflicting outcomes. */
  readonly violation: readonly string[] | undefined;
}

/** Visits every state, breadth first. `visit` sees each once. */
export function explore(
  exploration: Exploration,
  statesMax: number,
  visit: (here: readonly number[]) => void = () => {},
): Report {
  const queue: number[][] = [exploration.start()];
  const from: number[] = [-1];
  const by: Move[] = ['start'];
  const seen = new Map<number, Set<number>>();
  isNew(seen, queue[0]!);
  for (let at = 0; at < queue.length; at++) {
    const here = queue[at]!;
    visit(here);
    if (isMixed(exploration, here)) return { states: at + 1, violation: path(exploration, from, by, at) };
    for (let node = 0; node < 3; node++) {
      const moves = exploration.movesOf(node, here[node]!);
      for (const move of [...moves, ...exploration.arrivals(node, here[3]!)]) {
        const { to, sent } = exploration.move(node, here[node]!, move);
        if (to === here[node] && (here[3]! | sent) === here[3]) continue;
        const there = here.slice();
        there[node] = to;
        there[3] = here[3]! | sent;
        if (!isNew(seen, there)) continue;
        if (queue.length >= statesMax) throw new Error(`more than ${statesMax} states`);
        queue.push(there);
        from.push(at);
        by.push(typeof move === 'number' ? move : `${names[node]} ${move}`);
      }
    }
  }
  return { states: queue.length, violation: undefined };
}

function isNew(seen: Map<number, Set<number>>, here: readonly number[]): boolean {
  const nodes = (here[0]! * 4096 + here[1]!) * 4096 + here[2]!;
  let same = seen.get(here[3]!);
  if (same === undefined) {
    same = new Set();
    seen.set(here[3]!, same);
  }
  if (same.has(nodes)) return false;
  same.add(nodes);
  return true;
}

/** Whether one node saw a commit and another an abort. */
export function isMixed(exploration: Exploration, here: readonly number[]): boolean {
  let mask = 0;
  for (let node = 0; node < 3; node++) mask |= exploration.toldMask(node, here[node]!);
  return mask === 3;
}

function path(exploration: Exploration, from: readonly number[], by: readonly Move[], to: number): string[] {
  const moves: string[] = [];
  for (let at = to; at >= 0; at = from[at]!) {
    const move = by[at]!;
    moves.push(typeof move === 'number' ? exploration.messages[move]! : move);
  }
  return moves.reverse();
}

/**
 * Drops the messages in flight, and runs a few rounds of ticks without further faults. Nodes that are not `alive` stay
 * down. Returns the resulting state.
 */
export function heal(
  exploration: Exploration,
  from: readonly number[],
  alive: readonly number[] = [0, 1, 2],
): number[] {
  const here = from.slice(0, 3);
  const mail: { readonly node: number; readonly move: Move }[] = [];
  const run = (node: number, move: Move): void => {
    const { to, sent } = exploration.move(node, here[node]!, move);
    here[node] = to;
    for (const other of alive) for (const id of exploration.arrivals(other, sent)) mail.push({ node: other, move: id });
    const moves = exploration.movesOf(node, to);
    if (moves.includes('vote yes')) run(node, 'vote yes');
    else if (moves.includes('sync')) run(node, 'sync');
  };
  for (let round = 0; round < 4; round++) {
    for (const node of alive) run(node, 'tick');
    for (let next = mail.shift(); next !== undefined; next = mail.shift()) run(next.node, next.move);
  }
  return here;
}
