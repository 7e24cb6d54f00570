/**
 * The acceptors that a register proposer contacts in one phase, and the size of that phase's quorum. The two phases may
 * use different sets during a membership change. Rystsov, "CASPaxos: Replicated State Machines without Logs", 2018,
 * section 2.3.
 */
import { majoritySize, type QuorumKind, type QuorumSystem } from '../../../quorum/index.ts';
import type { NodeId } from '../ballot.ts';

export interface PhaseMembers {
  readonly acceptors: readonly NodeId[];
  /** The number of these acceptors that form a quorum. */
  readonly quorum: number;
}

export interface RegisterConfiguration {
  /** Increases with every step of every membership change. */
  readonly version: number;
  readonly prepare: PhaseMembers;
  readonly accept: PhaseMembers;
}

/** Returns a configuration that uses a majority of the same acceptors in both phases. */
export function majorityConfiguration(version: number, acceptors: readonly NodeId[]): RegisterConfiguration {
  const members: PhaseMembers = { acceptors, quorum: majoritySize(acceptors.length) };
  return { version, prepare: members, accept: members };
}

/** Whether every phase 1 quorum intersects every phase 2 quorum. O(n²). */
export function phasesMeet(prepare: PhaseMembers, accept: PhaseMembers): boolean {
  const shared = prepare.acceptors.filter((acceptor) => accept.acceptors.includes(acceptor)).length;
  // In the worst case, each quorum takes as many acceptors as it can from outside the shared set. The quorums intersect
  // if their remainders cannot both fit in the shared set.
  const prepared = Math.max(0, prepare.quorum - (prepare.acceptors.length - shared));
  const accepted = Math.max(0, accept.quorum - (accept.acceptors.length - shared));
  return prepared + accepted > shared;
}

/** A configuration as a quorum system: `read` is phase 1, `write` is phase 2. */
export class PhaseQuorum implements QuorumSystem<NodeId> {
  readonly members: readonly NodeId[];
  readonly #configuration: RegisterConfiguration;

  /** Throws `RangeError` unless each quorum size is from 1 to its phase's acceptor count, and the phases intersect. */
  constructor(configuration: RegisterConfiguration) {
    const { prepare, accept } = configuration;
    for (const [name, { acceptors, quorum }] of Object.entries({ prepare, accept }))
      if (!Number.isInteger(quorum) || quorum < 1 || quorum > acceptors.length)
        throw new RangeError(
          `the quorum of ${name} must be from 1 to ${acceptors.length} (the number of its acceptors), got ${quorum}`,
        );
    if (!phasesMeet(prepare, accept))
      throw new RangeError(
        `${prepare.quorum} of ${prepare.acceptors.join(', ')} and ${accept.quorum} of ${accept.acceptors.join(', ')} need not share an acceptor, so a change could miss the previous one`,
      );
    this.members = [...new Set([...prepare.acceptors, ...accept.acceptors])];
    this.#configuration = configuration;
  }

  /** O(members). */
  isQuorum(kind: QuorumKind, has: (member: NodeId) => boolean): boolean {
    const { acceptors, quorum } = kind === 'read' ? this.#configuration.prepare : this.#configuration.accept;
    let count = 0;
    for (const acceptor of acceptors) if (has(acceptor)) count += 1;
    return count >= quorum;
  }
}
