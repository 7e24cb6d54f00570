/** Indexes a run's observations by time, so that any moment can be shown without running the simulation again. */
import type { CoreObservation, SeenNode, SentMessage, WrittenEntries } from '@quorate/scenarios/core';
import type { Step } from '../worker/protocol.ts';

type Of<K extends CoreObservation['kind']> = Extract<CoreObservation, { kind: K }>;

export type ProcessState = Of<'process'>['state'];

/** A message and its fate, as far as it is recorded. */
export interface RecordedMessage {
  readonly sent: SentMessage;
  endMs: number;
  /** Undefined while the message is in flight. `lost` holds the reason. */
  fate: 'received' | { readonly lost: string } | undefined;
}

export interface Call {
  readonly begun: Of<'call'>;
  ended: Of<'return'> | undefined;
}

export interface Broken {
  readonly violation: Of<'violation'>;
  readonly call: Call | undefined;
  readonly atMs: number;
}

export interface NodeView {
  readonly name: string;
  readonly process: ProcessState;
  /** The node's last reported Raft state. Undefined if it has reported none since it started. */
  readonly seen: SeenNode | undefined;
  /** Whether the node is partitioned from all others in both directions. */
  readonly isCutOff: boolean;
  /** Whether the node considers itself leader, but is isolated or has been superseded in a later term. */
  readonly isStaleLeader: boolean;
}

/** An upper bound on a message's time in flight, which limits the search in `inFlightAt`. */
const IN_FLIGHT_MS_MAX = 3000;

/** How long a lost message stays visible. */
export const LOST_MS = 400;

export class Recording {
  readonly all: CoreObservation[] = [];
  readonly steps: Step[] = [];
  readonly messages: RecordedMessage[] = [];
  readonly calls: Call[] = [];
  isOver = false;
  readonly #byId = new Map<number, RecordedMessage>();
  readonly #callsById = new Map<number, Call>();
  readonly #nodes = new Map<string, SeenNode[]>();
  readonly #processes = new Map<string, Of<'process'>[]>();
  /** The start times of each node. State that it reported before its latest start is ignored. */
  readonly #starts = new Map<string, { readonly atMs: number }[]>();
  readonly #links = new Map<string, Of<'link'>[]>();
  readonly #writes = new Map<string, WrittenEntries[]>();
  readonly #disks = new Map<string, Of<'disk'>[]>();
  readonly #changes = new Map<string, number[]>();
  readonly violations: Of<'violation'>[] = [];
  readonly faults: Of<'fault'>[] = [];

  /** The simulated time up to which the run is recorded. */
  get untilMs(): number {
    return this.steps.at(-1)?.atMs ?? 0;
  }

  add(observations: readonly CoreObservation[], steps: readonly Step[]): void {
    for (const observation of observations) this.#add(observation);
    this.steps.push(...steps);
  }

  /**
   * The first violation. Its time is that of the offending response if there is one, and otherwise that of its
   * detection.
   */
  get broken(): Broken | undefined {
    const [violation] = this.violations;
    if (violation === undefined) return undefined;
    const call = violation.call === undefined ? undefined : this.#callsById.get(violation.call);
    return { violation, call, atMs: call?.ended?.atMs ?? call?.begun.atMs ?? violation.atMs };
  }

  /** Returns a copy that ends at `atMs`, as the start of a run that diverges there. */
  until(atMs: number): Recording {
    const recording = new Recording();
    const steps = this.steps.slice(0, upTo(this.steps, atMs));
    recording.add(this.all.slice(0, steps.at(-1)?.seen ?? 0), steps);
    return recording;
  }

  /** Returns the digest at the last step up to `atMs`, or undefined if that is not recorded yet. */
  digestAt(atMs: number): string | undefined {
    return atMs <= this.untilMs || this.isOver ? lastAt(this.steps, atMs)?.digest : undefined;
  }

  nodeAt(name: string, atMs: number, names: readonly string[]): NodeView {
    // All nodes start at time 0, so a node without a record is running.
    const process = lastAt(this.#processes.get(name), atMs)?.state ?? 'running';
    const others = names.filter((other) => other !== name);
    const isCutOff =
      others.length > 0 &&
      others.every((other) => !this.isOpenAt(name, other, atMs) && !this.isOpenAt(other, name, atMs));
    const [said, birth] = [lastAt(this.#nodes.get(name), atMs), lastAt(this.#starts.get(name), atMs)];
    const seen = (said?.atMs ?? 0) < (birth?.atMs ?? 0) ? undefined : said;
    const isStaleLeader =
      seen?.role === 'leader' &&
      (isCutOff ||
        others.some((other) => {
          const { term = 0, leader } = lastAt(this.#nodes.get(other), atMs) ?? {};
          return term > seen.term && leader !== undefined;
        }));
    return { name, process, seen, isCutOff, isStaleLeader };
  }

  /** Returns a node's writes to its log. */
  writesOf(name: string): readonly WrittenEntries[] | undefined {
    return this.#writes.get(name);
  }

  disksOf(name: string): readonly Of<'disk'>[] {
    return this.#disks.get(name) ?? [];
  }

  /** Returns the times at which a node's process state, role or connectivity changed. */
  changesOf(name: string): readonly number[] {
    return this.#changes.get(name) ?? [];
  }

  isOpenAt(from: string, to: string, atMs: number): boolean {
    return lastAt(this.#links.get(`${from} ${to}`), atMs)?.isOpen ?? true;
  }

  /** Returns the messages in flight at `atMs`. */
  inFlightAt(atMs: number): RecordedMessage[] {
    const found: RecordedMessage[] = [];
    for (let i = upToSent(this.messages, atMs) - 1; i >= 0; i--) {
      const recorded = this.messages[i]!;
      if (recorded.sent.atMs < atMs - IN_FLIGHT_MS_MAX) break;
      if (recorded.endMs > atMs) found.push(recorded);
    }
    return found;
  }

  /** Returns the last `count` messages sent by `atMs`. */
  messagesBy(atMs: number, count: number): readonly RecordedMessage[] {
    const end = upToSent(this.messages, atMs);
    return this.messages.slice(Math.max(0, end - count), end);
  }

  #add(observation: CoreObservation): void {
    this.all.push(observation);
    switch (observation.kind) {
      case 'sent': {
        const recorded: RecordedMessage = { sent: observation, endMs: Number.POSITIVE_INFINITY, fate: undefined };
        this.messages.push(recorded);
        this.#byId.set(observation.id, recorded);
        return;
      }
      case 'received':
      case 'lost': {
        const recorded = this.#byId.get(observation.id);
        if (recorded === undefined) return;
        // Keep a lost message visible long enough for its animation.
        recorded.endMs =
          observation.kind === 'received' ? observation.atMs : Math.max(observation.atMs, recorded.sent.atMs + LOST_MS);
        recorded.fate = observation.kind === 'received' ? 'received' : { lost: observation.why };
        return;
      }
      case 'call': {
        const call: Call = { begun: observation, ended: undefined };
        this.calls.push(call);
        this.#callsById.set(observation.id, call);
        return;
      }
      case 'return': {
        const call = this.#callsById.get(observation.id);
        if (call !== undefined) call.ended = observation;
        return;
      }
      case 'node':
        if (this.#nodes.get(observation.node)?.at(-1)?.role !== observation.role)
          keep(this.#changes, observation.node, observation.atMs);
        keep(this.#nodes, observation.node, observation);
        return;
      case 'process':
        keep(this.#changes, observation.node, observation.atMs);
        if (
          observation.state === 'running' &&
          (this.#processes.get(observation.node)?.at(-1)?.state ?? 'down') === 'down'
        )
          keep(this.#starts, observation.node, { atMs: observation.atMs });
        keep(this.#processes, observation.node, observation);
        return;
      case 'link':
        for (const end of [observation.from, observation.to]) keep(this.#changes, end, observation.atMs);
        keep(this.#links, `${observation.from} ${observation.to}`, observation);
        return;
      case 'written':
        keep(this.#writes, observation.node, observation);
        return;
      case 'disk':
        keep(this.#disks, observation.node, observation);
        return;
      case 'violation':
        this.violations.push(observation);
        return;
      case 'fault':
        this.faults.push(observation);
        return;
      default:
        return;
    }
  }
}

function keep<T>(lists: Map<string, T[]>, key: string, item: T): void {
  lists.getOrInsertComputed(key, () => []).push(item);
}

/** Counts the items up to and including `atMs` in a list sorted by time, by binary search. */
export function upTo(list: readonly { readonly atMs: number }[], atMs: number): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (list[middle]!.atMs <= atMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

function upToSent(messages: readonly RecordedMessage[], atMs: number): number {
  let [low, high] = [0, messages.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (messages[middle]!.sent.atMs <= atMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

function lastAt<T extends { readonly atMs: number }>(list: readonly T[] | undefined, atMs: number): T | undefined {
  return list?.[upTo(list, atMs) - 1];
}
