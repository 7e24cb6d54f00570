/**
 * Asks nodes whether their replicas can vote now. A leader's view of its followers is not enough for a decision that
 * cannot be undone: a node that has just crashed, or returned with an empty disk, looks healthy there for a while.
 */
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { majoritySize } from '@quorate/patterns/quorum';
import { Channels } from '../transport/channels.ts';
import type { PeerTransport } from '../transport/types.ts';
import type { GroupStatus } from './types.ts';

const TIMEOUT_MS = 1000;
/** The lag that is still normal for a follower under heavy load. */
const LAG_ENTRIES_MAX = 5000;

/** A replica's account of itself. It is sent as JSON, so do not rename the properties. */
interface Standing {
  readonly isIntact: boolean;
  readonly term: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly voters: readonly number[];
  readonly outgoing: readonly number[];
}

/** A node's replicas, by the name of their group. */
type Standings = Readonly<Record<string, Standing>>;
export type Answer = Standings | 'unreachable';

/** Why a set of voters has no majority. */
export interface Shortfall {
  /** The number of voters that could vote. */
  readonly able: number;
  /** One phrase for each voter that could not, such as `c is unreachable`. */
  readonly absences: readonly string[];
}

/** Whether the replica has everything that it has acknowledged. A new one is empty until a leader has reached it. */
export function isIntact({ damaged, lastIndex }: GroupStatus): boolean {
  return !damaged && lastIndex > 0;
}

/** The answers to one roll call. A node that was not asked counts as unreachable. */
export class Roll {
  readonly #answers: ReadonlyMap<number, Answer>;
  readonly nameOf: (node: number) => string;

  constructor(answers: ReadonlyMap<number, Answer>, nameOf: (node: number) => string) {
    this.#answers = answers;
    this.nameOf = nameOf;
  }

  hasResponded(node: number): boolean {
    return (this.#answers.get(node) ?? 'unreachable') !== 'unreachable';
  }

  /** The sets of which the group needs a majority: two during a membership change, none if no replica knows. */
  votersOf(group: string): readonly (readonly number[])[] {
    const [latest] = this.#intact(group).sort((a, b) => b.term - a.term || b.lastIndex - a.lastIndex);
    return latest === undefined ? [] : [latest.voters, latest.outgoing].filter(({ length }) => length > 0);
  }

  /** Says why the node cannot count towards the group's quorum. Undefined if it can. */
  absenceOf(group: string, node: number): string | undefined {
    const answer = this.#answers.get(node) ?? 'unreachable';
    if (answer === 'unreachable') return `${this.nameOf(node)} is unreachable`;
    const standing = answer[group];
    if (standing?.isIntact !== true) return `${this.nameOf(node)} has not received its data yet`;
    const lag = Math.max(...this.#intact(group).map(({ commitIndex }) => commitIndex)) - standing.lastIndex;
    return lag > LAG_ENTRIES_MAX ? `${this.nameOf(node)} is ${lag} log entries behind` : undefined;
  }

  /** Returns undefined if a majority of `voters` can vote, not counting the node `without`. */
  shortfallOf(group: string, voters: readonly number[], without?: number): Shortfall | undefined {
    const counted = voters.filter((node) => node !== without);
    const absences = counted.flatMap((node) => this.absenceOf(group, node) ?? []);
    const able = counted.length - absences.length;
    return able >= majoritySize(voters.length) ? undefined : { able, absences };
  }

  #intact(group: string): Standing[] {
    return [...this.#answers.values()].flatMap((answer) =>
      typeof answer === 'object' && answer[group]?.isIntact === true ? answer[group] : [],
    );
  }
}

export interface RollCallParts {
  readonly transport: PeerTransport;
  /** This node's running replicas, each with the name of its group. */
  readonly replicas: () => Iterable<readonly [string, GroupStatus]>;
  readonly nameOf: (node: number) => string;
}

export class RollCall {
  readonly #parts: RollCallParts;

  constructor(parts: RollCallParts) {
    this.#parts = parts;
    parts.transport.answer(Channels.rollCall, (_from, _payload, reply) =>
      reply(new TextEncoder().encode(JSON.stringify(this.#own()))),
    );
  }

  nameOf(node: number): string {
    return this.#parts.nameOf(node);
  }

  /** Every answer is newer than the call. Never rejects. */
  async call(nodes: Iterable<number>): Promise<Roll> {
    const asked = Array.from(new Set(nodes), async (node) => [node, await this.#ask(node)] as const);
    return new Roll(new Map(await Promise.all(asked)), this.#parts.nameOf);
  }

  #ask(node: number): Answer | Promise<Answer> {
    const { transport } = this.#parts;
    if (node === transport.self) return this.#own();
    return new Promise((resolve) =>
      transport.request(node as NodeId, Channels.rollCall, new Uint8Array(0), TIMEOUT_MS, (_error, reply) =>
        resolve(reply === undefined ? 'unreachable' : parse(reply)),
      ),
    );
  }

  #own(): Standings {
    return Object.fromEntries(
      Array.from(this.#parts.replicas(), ([group, status]) => {
        const { term, lastIndex, commitIndex } = status;
        const { voters, outgoing } = status.configuration;
        return [group, { isIntact: isIntact(status), term, lastIndex, commitIndex, voters, outgoing }];
      }),
    );
  }
}

function parse(reply: Uint8Array): Answer {
  try {
    return { ...JSON.parse(new TextDecoder().decode(reply)) };
  } catch {
    return 'unreachable';
  }
}
