import type { Env } from '@quorate/env';
import { retry } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { unlessAborted } from '../client/calls/abort.ts';
import { LeaderAbsence } from '../core/service/leader/leader-absence.ts';
import type { LeaderView } from '../core/service/leader/leader-view.ts';
import { CoreError } from '../protocol/errors.ts';
import { otherHistory } from '../protocol/health.ts';
import type { MemberRecord } from '../protocol/requests.ts';
import type { RaftGroup } from '../raft/index.ts';

/** Delay between attempts. */
const AGAIN_MS = 100;
const LOG_INTERVAL_MS = 10_000;

interface RetryOptions {
  /** Names the operation in error messages. */
  readonly what: string;
  /** Aborts the retries, which otherwise continue indefinitely. */
  readonly signal: AbortSignal | undefined;
  /** Called with the last error, at most every `LOG_INTERVAL_MS`. */
  readonly say: (last: CoreError) => void;
}

/**
 * Retries until success or a permanent error, because other members may start minutes later. An aborted attempt may
 * continue in the background.
 */
export function retryUntilAborted<T>(
  env: Pick<Env, 'clock' | 'timers'>,
  { what, signal, say }: RetryOptions,
  attempt: () => Promise<T>,
): Promise<T> {
  let sayAt: Instant = env.clock.monotonic();
  const retryIf = (error: unknown): boolean => {
    if (!(error instanceof CoreError && error.retryable)) return false;
    if (env.clock.monotonic() >= sayAt) {
      say(error);
      sayAt = Instant.add(env.clock.monotonic(), LOG_INTERVAL_MS);
    }
    return true;
  };
  return retry(env, () => unlessAborted(what, signal, attempt), { delayMs: AGAIN_MS, retryIf });
}

interface MembershipView {
  readonly view: LeaderView;
  readonly group: Pick<RaftGroup, 'status' | 'candidates'>;
  readonly members: () => readonly MemberRecord[];
  readonly isReachable: (member: NodeId) => boolean;
  /** The members that have another history. */
  readonly rivals: () => readonly NodeId[];
  readonly self: Pick<MemberRecord, 'id' | 'name'>;
}

/** While there is no leader, periodically logs which members are unreachable and which cannot vote for lack of data. */
export function logMissingMembers(env: Pick<Env, 'clock' | 'timers' | 'log'>, company: MembershipView): Disposable {
  const { view, members, isReachable, rivals, self } = company;
  let sayAt: Instant = env.clock.monotonic();
  return new LeaderAbsence(env, view, () => {
    const now = env.clock.monotonic();
    if (now < sayAt) return;
    sayAt = Instant.add(now, LOG_INTERVAL_MS);
    if (members().length === 0) {
      const message =
        'waiting for the leader to connect: check that the others can reach this node at the address in advertise, and that its certificate covers that address';
      return env.log.warn(message, { node: self.name });
    }
    const refusing = members().flatMap(({ id, name }) => (rivals().includes(NodeId.of(id)) ? [name] : []));
    const [split] = otherHistory('the cluster', refusing, false);
    if (split !== undefined) return env.log.error(split.message, { node: self.name });
    const missing = members().filter(({ id }) => id !== self.id && !isReachable(NodeId.of(id)));
    const names = missing.map(({ name, peerAddress }) => `${name} at ${peerAddress}`).join(', ');
    const withoutVote = membersWithoutData(company).join(', ');
    env.log.warn('waiting for a majority of the members', {
      node: self.name,
      notReached: names || 'none',
      ...(withoutVote === '' ? {} : { withoutVote }),
    });
  });
}

function membersWithoutData({ group, members, isReachable, self }: MembershipView): readonly string[] {
  const { damaged, lastIndex } = group.status;
  const present = members().filter(({ id }) => id === self.id || isReachable(NodeId.of(id)));
  const ends = present.map(({ id, name }) => ({
    name,
    lastIndex: id === self.id ? lastIndex : group.candidates.get(NodeId.of(id)),
  }));
  // If no member has data, the cluster is new and all of them can vote.
  const hasBegun = ends.some((end) => end.lastIndex !== undefined && end.lastIndex > 0);
  const empty = hasBegun ? ends.filter((end) => end.lastIndex === 0).map(({ name }) => `${name} has no data yet`) : [];
  return damaged && lastIndex > 0 ? [...empty, `${self.name} has not caught up yet`] : empty;
}
