/** What every member says of itself, gathered by one of them: a page may only ask the node that it came from. */
import type { Core, CoreStatus, MemberStatus } from '@quorate/cluster/core';
import { nodeStatus } from '../status.ts';
import { LatestAnswers } from './latest-answers.ts';

/** What `/cluster` answers. */
export interface ClusterStatus {
  readonly clusterId: number;
  /** The member that answers. */
  readonly answeredBy: number;
  /** As most of those know it that have been heard; null while there is none. */
  readonly leaderId: number | null;
  readonly term: number;
  readonly alarms: readonly { readonly alarm: string; readonly memberId: number }[];
  readonly members: readonly MemberView[];
}

export interface MemberView {
  readonly id: number;
  readonly name: string;
  readonly peerAddress: string;
  readonly isLearner: boolean;
  /** On the leader's word: how many entries of its log the member is not known to hold; null while nobody leads. */
  readonly lag: number | null;
  /** What it said last; null when it has not answered yet. */
  readonly said: SaidByMember | null;
  /** Why there is no newer answer; null when there is. */
  readonly problem: string | null;
}

export interface SaidByMember {
  readonly role: string;
  readonly version: string;
  readonly term: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  readonly damaged: boolean;
  /** Since it was started: how many times a leader has become known to it. */
  readonly leaderChanges: number | null;
  /** Where this page is too, should the present node go. */
  readonly pagesUrl: string | null;
  /** The member's request counters; null if it does not report them. */
  readonly requests: NonNullable<CoreStatus['requests']> | null;
}

/** Asks one member for its status. Rejects with why there is no answer. */
export type AskMember = (member: MemberStatus) => Promise<CoreStatus>;

export class ClusterView {
  readonly #core: Core;
  readonly #ask: AskMember;
  readonly #answers: LatestAnswers<number, CoreStatus>;

  constructor(core: Core, ask: AskMember, nowMs: () => number) {
    this.#core = core;
    this.#ask = ask;
    this.#answers = new LatestAnswers(nowMs);
  }

  async read(): Promise<ClusterStatus> {
    const { memberId } = this.#core.status;
    const { members } = this.#core;
    const others = members.flatMap(({ id }) => (id === memberId ? [] : [id]));
    await this.#answers.refresh(others, (id) => this.#ask(members.find((member) => member.id === id)!));
    return this.#summary();
  }

  #summary(): ClusterStatus {
    const { status, members } = this.#core;
    const said = new Map<number, CoreStatus>([[status.memberId, status]]);
    const problems = new Map<number, string>();
    for (const { id } of members) {
      const [answer, problem] = [this.#answers.said(id), this.#answers.problem(id)];
      if (answer !== undefined) said.set(id, answer);
      if (problem !== undefined) problems.set(id, problem);
    }
    const heard = [...said].flatMap(([id, one]) => (problems.has(id) ? [] : one));
    const { term, leaderId } = leaderOf(heard);
    const leader = heard.find(({ memberId, raft }) => memberId === leaderId && raft.role === 'leader');
    const lags = leader === undefined ? [] : nodeStatus({ status: leader, members }, 0).members;
    return {
      clusterId: status.clusterId,
      answeredBy: status.memberId,
      leaderId,
      term,
      alarms: (leader ?? status).alarms,
      members: members.map(({ id, name, peerAddress, isLearner }) => ({
        id,
        name,
        peerAddress,
        isLearner,
        lag: lags.find((one) => one.id === id)?.lag ?? null,
        said: saidBy(said.get(id), members),
        problem: problems.get(id) ?? null,
      })),
    };
  }
}

/** Of the latest term that anybody knows: before, another one may have led who does not know better yet. */
export function leaderOf(heard: readonly CoreStatus[]): { readonly term: number; readonly leaderId: number | null } {
  const term = Math.max(0, ...heard.map(({ raft }) => raft.term));
  const known = heard.find(({ raft }) => raft.term === term && raft.leader !== undefined);
  return { term, leaderId: known === undefined ? null : Number(known.raft.leader) };
}

function saidBy(status: CoreStatus | undefined, members: readonly MemberStatus[]): SaidByMember | null {
  if (status === undefined) return null;
  const { role, version, term, appliedIndex, revision, ...rest } = nodeStatus({ status, members }, 0);
  const { compactRevision, sizeBytes, quotaBytes, damaged } = rest;
  const leaderChanges = status.leaderChanges ?? null;
  const pagesUrl = status.pagesUrl ?? null;
  const requests = status.requests ?? null;
  const size = { compactRevision, sizeBytes, quotaBytes };
  return { role, version, term, appliedIndex, revision, ...size, damaged, leaderChanges, pagesUrl, requests };
}
