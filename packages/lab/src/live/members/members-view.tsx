import type { JSX } from 'preact';
import type { TimedActivity } from '../cluster/cluster-poll.ts';
import { formatBytes } from '../cluster/sizes.ts';
import { type ClusterStatus, type Member, nameOf } from '../cluster/status.ts';
import { Alarms } from './alarms.tsx';
import { AddMember, MemberActions } from './member-actions.tsx';
import { type Advice, clusterAdvice, restartAdvice } from './restart.ts';

interface Props {
  readonly status: ClusterStatus;
  /** True while the node is unreachable, so that `status` may be out of date. */
  readonly isStale: boolean;
  readonly activity: readonly TimedActivity[];
  readonly mayWrite: boolean;
}

const UNKNOWN: Advice = {
  isSafe: false,
  reason: 'This status is stale. Do not restart a member until the current status is known.',
};

/** Shows each member's role, term, lag and load, and whether it is safe to restart. */
export function MembersView({ status, isStale, activity, mayWrite: isUnlocked }: Props): JSX.Element {
  // Membership changes must not be based on a stale status.
  const mayWrite = isUnlocked && !isStale;
  const advice = isStale ? UNKNOWN : clusterAdvice(status);
  const leader = status.members.find(({ id }) => id === status.leaderId);
  return (
    <>
      <section class="card state" aria-label="Cluster status" aria-live="polite">
        <p class={`verdict ${leader === undefined ? 'broken' : 'kept'}`}>
          <strong>
            {leader === undefined
              ? isStale
                ? 'The cluster had no leader.'
                : 'The cluster has no leader.'
              : `${nameOf(leader)} ${isStale ? 'led' : 'leads'} ${count(status)}.`}
          </strong>
        </p>
        <p class={`advice ${advice.isSafe ? '' : 'unsafe'}`}>{advice.reason}</p>
        <p class="advice">{describeLeaderChanges(status)}</p>
        <Alarms status={status} mayWrite={mayWrite} />
      </section>
      <ul class="members" aria-label="Members">
        {[...status.members].sort(byName).map((member) => (
          <MemberCard key={member.id} member={member} status={status} isStale={isStale} mayWrite={mayWrite} />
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

/** Sorts numerically, so that `n10` follows `n9`. */
const byName = (one: Member, other: Member): number =>
  nameOf(one).localeCompare(nameOf(other), undefined, { numeric: true });

/** Describes the leader changes, as counted by the member that has seen the most. */
function describeLeaderChanges({ members }: ClusterStatus): string {
  const seen = members.filter(({ said }) => (said?.leaderChanges ?? 0) > 1);
  const witness = seen.sort((one, other) => other.said!.leaderChanges! - one.said!.leaderChanges!)[0];
  if (witness === undefined) return '';
  const times = witness.said!.leaderChanges! - 1;
  return `The leader has changed ${times === 1 ? 'once' : `${times} times`} since ${nameOf(witness)} started.`;
}

const count = ({ members }: ClusterStatus): string => (members.length === 1 ? 'alone' : `${members.length} members`);

interface CardProps {
  readonly member: Member;
  readonly status: ClusterStatus;
  readonly isStale: boolean;
  readonly mayWrite: boolean;
}

function MemberCard({ member, status, isStale, mayWrite }: CardProps): JSX.Element {
  const { said, problem, lag } = member;
  const isUnreachable = said === null || problem !== null;
  const leads = member.id === status.leaderId;
  const role = isUnreachable
    ? 'unreachable'
    : leads
      ? 'leads'
      : said.role === 'leader'
        ? 'stale leader'
        : ROLES[said.role];
  const advice = isStale ? undefined : restartAdvice(member.id, status);
  return (
    <li
      class={`card member ${isUnreachable ? 'away' : leads ? 'leads' : ''}`}
      data-member={nameOf(member)}
      data-role={role}
    >
      <h2>
        {nameOf(member)} <span class="role">{role ?? said?.role}</span>
      </h2>
      <dl>
        <Row name="behind">
          {leads
            ? 'nothing: it decides'
            : lag === null
              ? 'not known'
              : lag === 0
                ? 'nothing'
                : lag === 1
                  ? '1 entry'
                  : `${lag} entries`}
        </Row>
        <Row name="Safe to restart">
          {advice === undefined ? (
            'unknown'
          ) : (
            <>
              <span class={advice.isSafe ? 'safe' : 'unsafe'}>{advice.isSafe ? 'yes' : 'no'}</span>: {advice.reason}
            </>
          )}
        </Row>
        <Row name="data">
          {said === null ? 'unknown' : `${formatBytes(said.sizeBytes)} of ${formatBytes(said.quotaBytes)}`}
        </Row>
        <Row name="version">{said?.version ?? 'unknown'}</Row>
        <Row name="address">{member.peerAddress}</Row>
      </dl>
      {mayWrite && <MemberActions member={member} status={status} />}
    </li>
  );
}

const ROLES: Readonly<Record<string, string>> = {
  follower: 'follows',
  candidate: 'wants to lead',
  'pre-candidate': 'asks whether it might lead',
  learner: 'learns',
  removed: 'was removed',
};

function Row({ name, children }: { readonly name: string; readonly children: preact.ComponentChildren }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}
