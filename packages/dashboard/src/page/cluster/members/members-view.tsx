import type { StoreHealth } from '@quorate/cluster/client';
import type { JSX } from 'preact';
import {
  acceptsWrites,
  byName,
  type ClusterStatus,
  isUnreachable,
  type Member,
  nameOf,
  storeAlarms,
} from '../../../cluster/status.ts';
import { type Fact, Facts } from '../../facts.tsx';
import type { TimedActivity } from '../status/cluster-poll.ts';
import type { RequestRate } from '../status/request-rates.ts';
import { formatBytes } from '../status/sizes.ts';
import { Alarms } from './alarms.tsx';
import { AddMember, MemberActions } from './member-actions.tsx';
import { type Advice, clusterAdvice, restartAdvice } from './restart.ts';

interface Props {
  readonly status: ClusterStatus;
  /** True while the node is unreachable, so that `status` may be out of date. */
  readonly isStale: boolean;
  /** Request rates by member id. */
  readonly rates: ReadonlyMap<number, RequestRate>;
  readonly activity: readonly TimedActivity[];
  readonly mayWrite: boolean;
}

const UNKNOWN: Advice = {
  isSafe: false,
  reason: 'This status is stale. Do not restart a member until the current status is known.',
};

/** Shows each member's role, term, lag and load, and whether it is safe to restart. */
export function MembersView({ status, isStale, rates, activity, mayWrite: isUnlocked }: Props): JSX.Element {
  // Membership changes must not be based on a stale status.
  const mayWrite = isUnlocked && !isStale;
  const advice = isStale ? UNKNOWN : clusterAdvice(status);
  const leader = status.members.find(({ id }) => id === status.leaderId);
  const failures = storeAlarms(status);
  return (
    <>
      <section class="card state" aria-label="Cluster status" aria-live="polite">
        <p
          class={`verdict ${leader === undefined || isUnreachable(leader) || failures.length > 0 ? 'broken' : 'kept'}`}
        >
          <strong>
            {leader === undefined
              ? isStale
                ? 'The cluster had no leader.'
                : 'The cluster has no leader.'
              : describeLeader(leader, status, isStale)}
            {failures.length > 0 && (isStale ? ' Some requests failed.' : ' Some requests fail.')}
          </strong>
        </p>
        {failures.map((message) => (
          <p key={message} class="trouble">
            {message.replace(/^./, (first) => first.toUpperCase())}.
          </p>
        ))}
        <p class="none">
          {!isStale && describeAvailability(status)} {describeLeaderChanges(status)}
        </p>
        <p class={advice.isSafe ? 'none' : 'trouble'}>{advice.reason}</p>
        <Alarms status={status} mayWrite={mayWrite} />
      </section>
      <ul class="members" aria-label="Members">
        {[...status.members].sort(byName).map((member) => (
          <MemberCard
            key={member.id}
            member={member}
            rate={rates.get(member.id)}
            status={status}
            isStale={isStale}
            mayWrite={mayWrite}
          />
        ))}
      </ul>
      {mayWrite && <AddMember status={status} />}
      <section class="card">
        <h2>Activity since you opened this page</h2>
        {activity.length === 0 && <p class="hint">No changes yet.</p>}
        <ol class="told" aria-live="polite">
          {activity.map(({ at, text, about }, index) => (
            <li key={activity.length - index} class={about}>
              <time dateTime={at.toISOString()}>{at.toLocaleTimeString()}</time>
              <span>{text}</span>
            </li>
          ))}
        </ol>
      </section>
    </>
  );
}

/** The other members name a leader that has failed until they notice. */
const describeLeader = (leader: Member, { term }: ClusterStatus, isStale: boolean): string =>
  isUnreachable(leader)
    ? `${nameOf(leader)} was the leader in term ${term}, and is unreachable.`
    : `${nameOf(leader)} ${isStale ? 'was' : 'is'} the leader in term ${term}.`;

/** Describes the leader changes, as counted by the member that has seen the most. */
function describeLeaderChanges({ members }: ClusterStatus): string {
  const seen = members.filter(({ said }) => (said?.leaderChanges ?? 0) > 1);
  const witness = seen.sort((one, other) => other.said!.leaderChanges! - one.said!.leaderChanges!)[0];
  if (witness === undefined) return '';
  const times = witness.said!.leaderChanges! - 1;
  return `The leader has changed ${times === 1 ? 'once' : `${times} times`} since ${nameOf(witness)} started.`;
}

/** Counts the reachable members, and states whether they can accept writes. */
function describeAvailability(status: ClusterStatus): string {
  const reachable = status.members.filter((member) => !isUnreachable(member));
  return `Reachable members: ${reachable.length} of ${status.members.length}.${acceptsWrites(status) ? ' The cluster accepts writes.' : ''}`;
}

function roleOf(member: Member, { leaderId }: ClusterStatus): string {
  if (member.said === null || isUnreachable(member)) return 'unreachable';
  if (member.id === leaderId) return 'leader';
  // A deposed leader keeps its role until it learns of the newer term.
  return member.said.role === 'leader' ? 'stale leader' : member.said.role;
}

const formatNumber = (value: number): string =>
  value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 });

function formatRate(rate: RequestRate | undefined): string {
  if (rate === undefined) return 'unknown';
  return `${formatNumber(rate.readsPerSecond)} reads/s, ${formatNumber(rate.writesPerSecond)} writes/s`;
}

function formatLatency(rate: RequestRate | undefined): string {
  if (rate === undefined) return 'unknown';
  return rate.writeLatencyMs === undefined ? 'no recent writes' : `${formatNumber(rate.writeLatencyMs)} ms`;
}

function formatLag(lag: number | null): string {
  if (lag === null) return 'unknown';
  return `${lag.toLocaleString('en')} log ${lag === 1 ? 'entry' : 'entries'}`;
}

const ROLE_TONES: Readonly<Record<string, string>> = { leader: 'good', unreachable: 'bad' };
const STORE_NAMES: Readonly<Record<string, string>> = { kv: 'Ranges', crdt: 'CRDT stores' };

function formatUsage({ usedBytes, quotaBytes }: StoreHealth): string {
  if (usedBytes === null) return 'unknown';
  return quotaBytes === null ? formatBytes(usedBytes) : `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)}`;
}

interface CardProps {
  readonly member: Member;
  readonly rate: RequestRate | undefined;
  readonly status: ClusterStatus;
  readonly isStale: boolean;
  readonly mayWrite: boolean;
}

function MemberCard({ member, rate, status, isStale, mayWrite }: CardProps): JSX.Element {
  const { said } = member;
  const role = roleOf(member, status);
  const advice = isStale ? undefined : restartAdvice(member);
  const stores = (isStale ? undefined : member.health?.stores) ?? [];
  const problems = stores.flatMap((store) => store.problems);
  const otherStores = stores.filter(({ store }) => store !== 'core');
  const safe = advice === undefined ? 'unknown' : `yes: ${advice.reason}`;
  const facts: Fact[] = [
    ['Term', said?.term ?? 'unknown'],
    ['Lag', formatLag(member.lag)],
    ['Request rate', formatRate(rate)],
    ['Write latency', formatLatency(rate)],
    ['Storage', said === null ? 'unknown' : `${formatBytes(said.sizeBytes)} of ${formatBytes(said.quotaBytes)}`],
    ...otherStores.map((each): Fact => [STORE_NAMES[each.store] ?? each.store, formatUsage(each)]),
    ['Health', stores.length === 0 ? 'unknown' : problems.map(({ message }) => message).join('; ') || 'no problems'],
    ['Version', said?.version ?? 'unknown'],
    ['Peer address', member.peerAddress],
    ['Safe to restart', advice?.isSafe === false ? <span class="trouble">no: {advice.reason}</span> : safe],
  ];
  return (
    <li class="card member" data-member={nameOf(member)} data-role={role}>
      <h2>
        {nameOf(member)} <span class={`badge ${ROLE_TONES[role] ?? 'neutral'}`}>{role}</span>
      </h2>
      <Facts of={facts} />
      {mayWrite && <MemberActions member={member} status={status} />}
    </li>
  );
}
