/** What each of a node's stores reports about itself. Probes, commands, metrics and the dashboard derive from it. */
import type { CoreStatus } from './statuses.ts';

/** The consistent core, the transactional key-value store, or the CRDT stores. */
export type StoreName = 'core' | 'kv' | 'crdt';

/** Something that is wrong with one store on one node. */
export interface HealthProblem {
  /** A stable name, such as `catching-up`. */
  readonly code: string;
  /**
   * `not-ready`: this node lacks something, so it must not receive clients or count as a replica. `alarm`: requests
   * fail whichever node receives them. `warning`: requests succeed, with less redundancy.
   */
  readonly severity: 'not-ready' | 'alarm' | 'warning';
  /** What is wrong. It contains no keys or values. */
  readonly message: string;
}

/** The health of one store on one node. */
export interface StoreHealth {
  /** Which store this is. */
  readonly store: StoreName;
  /** Empty if the store is healthy. */
  readonly problems: readonly HealthProblem[];
  /** The size of this node's data, or null if it is unknown. */
  readonly usedBytes: number | null;
  /** The size above which writes are refused, or null if there is no limit. */
  readonly quotaBytes: number | null;
}

/** The health of one node. */
export interface NodeHealth {
  /** The id of the member. */
  readonly memberId: number;
  /** Whether no store has a problem of severity `not-ready`. */
  readonly isReady: boolean;
  /** The stores that the node runs. */
  readonly stores: readonly StoreHealth[];
}

/** What it would cost to lose a node now. */
export interface LossCost {
  /** `availability`: requests would fail until it returns. `data`: it has the only reachable copy of something. */
  readonly kind: 'nothing' | 'unknown' | 'availability' | 'data';
  /** Why. */
  readonly reason: string;
}

/** Whether a node may be stopped now, as the other replicas have just confirmed. */
export interface StopAdvice {
  /** The id of the member. */
  readonly memberId: number;
  /** Whether `cost` is `nothing`. */
  readonly isSafe: boolean;
  /** The highest cost among the node's stores. */
  readonly cost: LossCost['kind'];
  /** Why. */
  readonly reason: string;
}

/** How a store reports to its node. */
export interface HealthSource {
  /** Uses only what this node knows, so it is cheap. */
  report(): StoreHealth;
  /** May ask the other nodes. Never rejects. */
  lossCost(): Promise<LossCost>;
}

/**
 * How long readiness waits for something that only other nodes can provide, if this node's own data is intact. Without
 * a limit, one unavailable range would take every node out of service.
 */
export const PATIENCE_MS = 10_000;

export const NO_COST: LossCost = { kind: 'nothing', reason: 'the other members have its data, and form a quorum' };

const COST_ORDER: readonly LossCost['kind'][] = ['nothing', 'unknown', 'availability', 'data'];

/** Returns the first of the highest costs. */
export function highestCost(costs: readonly LossCost[]): LossCost {
  const rank = ({ kind }: LossCost): number => COST_ORDER.indexOf(kind);
  return costs.reduce((highest, cost) => (rank(cost) > rank(highest) ? cost : highest), NO_COST);
}

export const notReady = (code: string, message: string): HealthProblem => ({ code, severity: 'not-ready', message });
export const alarm = (code: string, message: string): HealthProblem => ({ code, severity: 'alarm', message });
export const warning = (code: string, message: string): HealthProblem => ({ code, severity: 'warning', message });

/** Describes the members that come from another founding of `what`, if any. */
export function otherHistory(what: string, rivals: readonly string[], hasLeader: boolean): readonly HealthProblem[] {
  if (rivals.length === 0) return [];
  const names = rivals.join(', ');
  const cause = `${what} was founded twice, and this node has another history than ${names}`;
  const advice = (member: string): string =>
    `to continue with the data of ${member}, stop all members and run quorate recover there; to discard it, replace that disk`;
  if (hasLeader) return [warning('other-history', `${cause}: ${advice(names)}`)];
  return [notReady('other-history', `${cause}. Its data is unchanged: ${advice('this node')}`)];
}

export function nodeHealthOf(memberId: number, stores: readonly StoreHealth[]): NodeHealth {
  const isReady = stores.every(({ problems }) => problems.every(({ severity }) => severity !== 'not-ready'));
  return { memberId, isReady, stores };
}

const ALARM_ADVICE = {
  'no-space': 'delete data, or raise the quota and run quorate alarm disarm',
  corrupt: 'fix the cause, then run quorate alarm disarm',
} as const;

/** Derives the core's health from a member's status. */
export function coreHealthOf(status: CoreStatus, isCurrent: boolean = true): StoreHealth {
  const { removed, starting, raft, alarms, sizeBytes: usedBytes, quotaBytes } = status;
  const problems: HealthProblem[] = [];
  if (removed === true) problems.push(notReady('removed', 'this node was removed from the cluster'));
  else {
    if (raft.leader === undefined) problems.push(notReady('no-leader', 'no leader is known'));
    else if (!isCurrent) problems.push(notReady('catching-up', 'catching up with the log'));
    if (starting === true)
      problems.push(notReady('starting', 'this node is still starting: its shared data may be catching up'));
    if (raft.damaged)
      problems.push(notReady('damaged', 'the log is damaged or incomplete: waiting for the leader to repair it'));
    for (const code of new Set(alarms.map((raised) => raised.alarm)))
      problems.push(alarm(code, `alarm ${code} is active: ${ALARM_ADVICE[code]}`));
  }
  return { store: 'core', problems, usedBytes, quotaBytes };
}
