/** Collects the status of all members on one node, because the dashboard may only call the node that serves it. */
import type { Core, CoreStatus, MemberStatus, StopAdvice, StoreHealth } from '@quorate/cluster/core';
import { nodeStatus } from '@quorate/gateways/internal';
import { StatusCache } from './status-cache.ts';

/** The response of `/cluster`. */
export interface ClusterStatus {
  readonly clusterId: number;
  /** The id of the member that served the response. */
  readonly answeredBy: number;
  /** The leader of the highest term that any reachable member reports, or null if there is none. */
  readonly leaderId: number | null;
  readonly term: number;
  readonly alarms: readonly { readonly alarm: string; readonly memberId: number }[];
  readonly members: readonly MemberView[];
}

/** One member in the response of `/cluster`. */
export interface MemberView {
  readonly id: number;
  readonly name: string;
  readonly peerAddress: string;
  readonly isLearner: boolean;
  /** How many of the leader's log entries the member has not acknowledged. Null without a leader. */
  readonly lag: number | null;
  /** The member's last reported status, or null if it has never responded. */
  readonly said: MemberReport | null;
  /** Null while it is unknown. */
  readonly health: MemberHealth | null;
  /** Why the member's status is stale, or null if it is current. */
  readonly problem: string | null;
}

/** The health of a member's stores, and whether it may be stopped. */
export interface MemberHealth {
  readonly stores: readonly StoreHealth[];
  readonly stop: StopAdvice;
}

/** The status that a member reports about itself. */
export interface MemberReport {
  readonly role: string;
  readonly version: string;
  readonly term: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  readonly damaged: boolean;
  /** How many times the member has learned of a new leader since it started. */
  readonly leaderChanges: number | null;
  /** The URL of the member's own dashboard, which is offered if this node becomes unreachable. */
  readonly pagesUrl: string | null;
  /** The member's request counters; null if it does not report them. */
  readonly requests: NonNullable<CoreStatus['requests']> | null;
}

/** Requests one member's status. Rejects if the member does not respond. */
export type AskMember = (member: MemberStatus) => Promise<CoreStatus>;

type AskHealth = (member: MemberStatus) => Promise<MemberHealth>;

/** The node that collects the status. Outside the cluster, there is only a list of members. */
type Source = Pick<Core, 'members'> & Partial<Pick<Core, 'status' | 'node'>>;

export class ClusterView {
  readonly #core: Source;
  readonly #ask: AskMember;
  readonly #answers: StatusCache<number, CoreStatus>;

  readonly #askHealth: AskHealth | undefined;
  /** Apart from the statuses, because it can take seconds. */
  readonly #healths: StatusCache<number, MemberHealth>;

  constructor(core: Source, ask: AskMember, nowMs: () => number, askHealth?: AskHealth) {
    this.#core = core;
    this.#ask = ask;
    this.#askHealth = askHealth;
    this.#answers = new StatusCache(nowMs);
    this.#healths = new StatusCache(nowMs);
  }

  /** A member that has not responded within `waitMs` keeps its last status for now. Default: a quarter of a second. */
  async read(waitMs?: number): Promise<ClusterStatus> {
    const { members, status } = this.#core;
    const own = status === undefined ? [] : [status.memberId];
    const others = members.flatMap(({ id }) => (own.includes(id) ? [] : [id]));
    const memberOf = (id: number): MemberStatus => members.find((member) => member.id === id)!;
    await Promise.all([
      this.#answers.refresh(others, (id) => this.#ask(memberOf(id)), waitMs),
      this.#askHealth && this.#healths.refresh([...own, ...others], (id) => this.#healthOf(id, memberOf(id))),
    ]);
    return this.#summary();
  }

  async #healthOf(id: number, member: MemberStatus): Promise<MemberHealth> {
    const { node, status } = this.#core;
    if (id !== status?.memberId || node === undefined) return this.#askHealth!(member);
    return { stop: await node.stopAdvice(), stores: node.health().stores };
  }

  /** A member's advice counts on the others, so it no longer holds if one of them has fallen silent since. */
  #currentHealth(id: number): MemberHealth | null {
    const health = this.#healths.said(id);
    const saidAtMs = this.#healths.saidAtMs(id);
    const silent = this.#core.members.find((other) => (this.#answers.silentSinceMs(other.id) ?? saidAtMs) > saidAtMs);
    if (health === undefined || silent === undefined) return health ?? null;
    const reason = `${silent.name || `member ${silent.id}`} has just stopped responding`;
    return { ...health, stop: { memberId: id, isSafe: false, cost: 'unknown', reason } };
  }

  #summary(): ClusterStatus {
    const { status, members } = this.#core;
    const said = new Map<number, CoreStatus>(status && [[status.memberId, status]]);
    const problems = new Map<number, string>();
    for (const { id } of members) {
      const [answer, problem] = [this.#answers.said(id), this.#answers.problem(id)];
      if (answer !== undefined) said.set(id, answer);
      if (problem !== undefined) problems.set(id, problem);
    }
    // The others may already have replaced a leader that is paused.
    const latestTerm = Math.max(0, ...[...said.values()].map(({ raft }) => raft.term));
    for (const [id, { raft }] of said)
      if (this.#answers.isLate(id) && raft.term < latestTerm && !problems.has(id)) problems.set(id, 'not responding');
    const isInDoubt = (id: number): boolean =>
      problems.has(id) || this.#answers.isLate(id) || this.#healths.hasFailed(id);
    const heard = [...said].flatMap(([id, one]) => (problems.has(id) ? [] : one));
    const { term, leaderId } = leaderOf(heard);
    const leader = heard.find(({ memberId, raft }) => memberId === leaderId && raft.role === 'leader');
    const lags = leader === undefined ? [] : nodeStatus({ status: leader, members }, 0).members;
    return {
      clusterId: (status ?? heard[0])?.clusterId ?? 0,
      answeredBy: status?.memberId ?? 0,
      leaderId,
      term,
      alarms: (leader ?? status ?? heard[0])?.alarms ?? [],
      members: members.map(({ id, name, peerAddress, isLearner }) => ({
        id,
        name,
        peerAddress,
        isLearner,
        lag: lags.find((one) => one.id === id)?.lag ?? null,
        said: reportOf(said.get(id), members),
        health: isInDoubt(id) ? null : this.#currentHealth(id),
        problem: problems.get(id) ?? null,
      })),
    };
  }
}

/**
 * Returns the highest reported term and its leader. A leader of an earlier term may not know yet that it was replaced.
 */
export function leaderOf(heard: readonly CoreStatus[]): { readonly term: number; readonly leaderId: number | null } {
  const term = Math.max(0, ...heard.map(({ raft }) => raft.term));
  const known = heard.find(({ raft }) => raft.term === term && raft.leader !== undefined);
  return { term, leaderId: known === undefined ? null : Number(known.raft.leader) };
}

function reportOf(status: CoreStatus | undefined, members: readonly MemberStatus[]): MemberReport | null {
  if (status === undefined) return null;
  const { role, version, term, appliedIndex, revision, ...rest } = nodeStatus({ status, members }, 0);
  const { compactRevision, sizeBytes, quotaBytes, damaged } = rest;
  const leaderChanges = status.leaderChanges ?? null;
  const pagesUrl = status.pagesUrl ?? null;
  const requests = status.requests ?? null;
  const size = { compactRevision, sizeBytes, quotaBytes };
  return { role, version, term, appliedIndex, revision, ...size, damaged, leaderChanges, pagesUrl, requests };
}
