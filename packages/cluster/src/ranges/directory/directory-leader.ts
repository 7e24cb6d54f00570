/**
 * The control plane, on the leader of the directory's group. It is level-triggered: it sends the directory to every
 * node, collects their reports, and makes the first change that the planning steps ask for. Everything that it has
 * begun
 * is in the directory, so a new leader simply continues.
 */

import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import { FOUNDING_INDEX } from '../../raft/persistence/offline.ts';
import type { RollCall } from '../../raft/roll-call.ts';
import { DIRECTORY_GROUP, type Directory, type Transfer } from '../protocol/directory.ts';
import {
  type Administration,
  CHANGE_BEGUN,
  type DirectoryRequest,
  type Founding,
  failed,
  OK,
  type Reply,
  retry,
} from '../protocol/messages.ts';
import { NO_LEADER, type Peers } from '../routing/peers.ts';
import type { Router } from '../routing/router.ts';
import type { Settings } from '../settings.ts';
import { Jobs, type Spawn } from '../support/jobs.ts';
import type { Leadership } from '../support/leadership.ts';
import { boundAfterRestore, Oracle } from '../time/oracle.ts';
import type { Timestamps } from '../time/timestamps.ts';
import { administer, statusOf } from './administration.ts';
import type { ClusterView } from './cluster-view.ts';
import { objectionToDeparture } from './departure.ts';
import type { DirectoryMachine } from './directory-machine.ts';
import { Horizon } from './horizon.ts';
import { NodeReports } from './node-reports.ts';
import { advanceTransfer, finishFounding, firstDirectory, resize } from './partitioning.ts';
import { balanceLeaders, balanceReplicas, finishMove, forgetRemovedNodes, isCopying, repair } from './placement.ts';

/** The interval between rounds while nothing is changing. Otherwise there is one per tick. */
const IDLE_SYNC_MS = 500;
/** Rounds stay frequent for this long after a transfer, because a bulk load soon fills the next range. */
const ALERT_MS = 2000;
/** A new leader plans only after every live node has had time to report. */
const FIRST_PLAN_AFTER_MS = 300;
/** The pages of a transferred span that are deleted per round trip. Neither range can split until all are gone. */
const CLEANING_PAGES = 8;

/** In order of priority. */
const PLANNING_STEPS = [
  advanceTransfer,
  finishFounding,
  finishMove,
  forgetRemovedNodes,
  repair,
  resize,
  balanceReplicas,
  balanceLeaders,
];

/** The cluster around the store. */
export interface Membership {
  members(): readonly { readonly id: number; readonly name: string }[];
  /** The initial configuration of the directory's group. */
  founding(): Founding | undefined;
  /** Records that the directory exists, so that it is never founded again. Does nothing if that is recorded. */
  markFounded(): Promise<void>;
}

export interface DirectoryLeaderParts {
  readonly env: Pick<Env, 'clock' | 'log'>;
  readonly settings: Settings;
  readonly leadership: Leadership;
  readonly machine: DirectoryMachine;
  readonly membership: Membership;
  /** Whether the cluster was restored or recovered, and has not compacted its history since. */
  readonly isCoreRestored: () => boolean;
  readonly peers: Peers;
  readonly rollCall: RollCall;
  readonly router: Router;
  readonly timestamps: Timestamps;
  readonly spawn: Spawn;
}

export class DirectoryLeader {
  readonly #parts: DirectoryLeaderParts;
  readonly #oracle: Oracle;
  /** The bound that this leader starts above. Each change carries it, because the next leader may not know it. */
  readonly #firstBoundMs: number;
  readonly #horizon: Horizon;
  readonly #nodes: NodeReports;
  readonly #since: Instant;
  readonly #finished = new Map<number, Transfer['phase']>();
  /** For each group, its `changedAt` and when this leader first saw it. */
  #changes = new Map<number, { readonly version: number; readonly at: Instant }>();
  /** The background jobs in progress: named ones, and transfers by their id. */
  readonly #jobs: Jobs<'plan' | 'horizon' | 'mark' | number>;
  #syncedAt = Number.NEGATIVE_INFINITY;
  #transferringAt = Number.NEGATIVE_INFINITY;

  constructor(parts: DirectoryLeaderParts) {
    const { env, leadership, machine } = parts;
    this.#parts = parts;
    this.#jobs = new Jobs(parts.spawn);
    const persist = (boundMs: number): Promise<boolean> => machine.propose(leadership, { boundMs });
    // The old cluster has issued timestamps even if its backup lacks this store.
    const isFirst = !machine.hasApplied && leadership.group.status.snapshotIndex <= FOUNDING_INDEX;
    const isRestored = isFirst && parts.isCoreRestored();
    this.#firstBoundMs = Math.max(machine.boundMs, isRestored ? boundAfterRestore(env.clock) : 0);
    this.#oracle = new Oracle({ clock: env.clock, leadership, boundMs: this.#firstBoundMs, persist });
    this.#horizon = new Horizon(env.clock, parts.settings.retentionMs);
    this.#nodes = new NodeReports(env.clock, parts.peers);
    this.#since = env.clock.monotonic();
  }

  async serve(request: DirectoryRequest): Promise<Reply> {
    switch (request.kind) {
      case 'timestamps': {
        const timestamps = await this.#oracle.issue(request.count);
        return timestamps === undefined ? NO_LEADER : { kind: 'timestamps', timestamps };
      }
      case 'pin':
        this.#horizon.pin(request.at);
        return OK;
      case 'administer':
        return this.#administer(request.request);
    }
  }

  tick(): void {
    const { env, machine, membership } = this.#parts;
    const { directory } = machine;
    if (directory === undefined) return this.#jobs.start('plan', () => this.#found());
    this.#jobs.start('mark', () => membership.markFounded());
    const view = this.#view(directory);
    const now = env.clock.monotonic();
    if (directory.transfers.length > 0) this.#transferringAt = now;
    const isChanging =
      now - this.#transferringAt < ALERT_MS || directory.groups.some((g) => g.isFounding || isCopying(g, view));
    // The first round knows of no live nodes, so its reports call every follower lagging.
    const isNew = now - this.#since < FIRST_PLAN_AFTER_MS;
    if (isChanging || isNew || now - this.#syncedAt >= IDLE_SYNC_MS) this.#sync(directory, view);
    this.#plan(directory, view);
  }

  async #found(): Promise<void> {
    const founding = this.#parts.membership.founding();
    if (founding !== undefined) await this.#commit(firstDirectory(founding));
  }

  #sync(directory: Directory, view: ClusterView): void {
    const { env, timestamps, spawn, peers, leadership } = this.#parts;
    const reported = Array.from(view.reports.values(), ({ group, leader, term }) => ({ group, node: leader, term }));
    this.#syncedAt = env.clock.monotonic();
    const nodes = new Set([...view.members, ...directory.groups.flatMap(({ hosts }) => hosts)]);
    const sync = {
      kind: 'sync',
      version: directory.version,
      directory,
      horizon: this.#horizon.value,
      live: view.live,
      leaders: [...reported, { group: DIRECTORY_GROUP, node: peers.self, term: leadership.term }],
    } as const;
    const replies = Promise.all(this.#nodes.send(nodes, sync));
    // The key at which a growing range wants to split is outdated by the next tick.
    spawn(directory.transfers.length > 0 ? replies.then(() => this.#planNow()) : replies);
    // An idle store takes no timestamps, so that it writes nothing.
    if (![...view.reports.values()].some(({ wantsHorizon }) => wantsHorizon)) return;
    this.#jobs.start('horizon', async () => this.#horizon.advance((await timestamps.forSnapshot()) ?? 0));
  }

  #planNow(): void {
    const { leadership, machine } = this.#parts;
    if (!leadership.isOver) this.#plan(machine.directory!, this.#view(machine.directory!));
  }

  #plan(directory: Directory, view: ClusterView): void {
    for (const transfer of directory.transfers) {
      const isFounded = directory.groups.some(({ id, isFounding }) => id === transfer.to && !isFounding);
      const isDone = this.#finished.get(transfer.id) === transfer.phase;
      if (isFounded && !isDone) this.#jobs.start(transfer.id, () => this.#drive(transfer));
    }
    if (this.#jobs.isRunning('plan') || this.#parts.env.clock.monotonic() - this.#since < FIRST_PLAN_AFTER_MS) return;
    for (const step of PLANNING_STEPS) {
      const next = step(directory, view);
      if (next !== undefined) return this.#jobs.start('plan', () => this.#commit(next));
    }
  }

  /** Does the work of a transfer's present phase, or a part of it. */
  async #drive(transfer: Transfer): Promise<void> {
    const { router, leadership } = this.#parts;
    if (transfer.phase === 'copying') {
      if ((await router.call(transfer.from, { kind: 'export', transfer })).kind !== 'ok') return;
    } else {
      const request = { kind: 'propose', command: { kind: 'end-export', transfer: transfer.id } } as const;
      const deletePage = (): Promise<Reply> => router.call(transfer.from, request);
      let reply = await deletePage();
      while (reply.kind === 'ok' && !leadership.isOver) {
        const replies = await Promise.all(Array.from({ length: CLEANING_PAGES }, deletePage));
        reply = replies.find(({ kind }) => kind !== 'ok') ?? OK;
      }
      if (reply.kind !== 'transferred') return;
    }
    this.#finished.set(transfer.id, transfer.phase);
    // The span is unavailable until the nodes learn of its new owner, so do not wait for the next tick.
    this.#planNow();
  }

  async #commit(next: Directory): Promise<boolean> {
    const { machine, leadership, env } = this.#parts;
    const change = { directory: next, boundMs: this.#firstBoundMs };
    if (!(await machine.propose(leadership, change)) || leadership.isOver) return false;
    const directory = machine.directory!;
    env.log.debug('the directory of ranges has changed', { version: next.version, groups: next.groups.length });
    for (const id of this.#finished.keys())
      if (!directory.transfers.some((each) => each.id === id)) this.#finished.delete(id);
    this.#sync(directory, this.#view(directory));
    return true;
  }

  async #administer(request: Administration): Promise<Reply> {
    const { env, machine, membership, leadership, peers } = this.#parts;
    if (!(await leadership.confirm())) return NO_LEADER;
    const { directory } = machine;
    if (directory === undefined || env.clock.monotonic() - this.#since < FIRST_PLAN_AFTER_MS) {
      return retry('the directory has just elected a leader');
    }
    const view = this.#view(directory);
    if (request.kind === 'status') {
      const names = new Map(membership.members().map(({ id, name }) => [id, name]));
      const status = statusOf(directory, view, peers.self, (node) => names.get(node) ?? `member ${node}`);
      return { kind: 'status', json: JSON.stringify(status) };
    }
    const answer = administer(directory, view, request);
    if ('kind' in answer) return answer;
    if (request.kind === 'drain' && request.isDraining && request.start !== 'forced') {
      const { members, settings } = view;
      const roll = await this.#parts.rollCall.call(members);
      const objection = objectionToDeparture(directory, roll, {
        node: request.node,
        members,
        replicas: settings.replicas,
      });
      if (objection !== undefined)
        return failed(
          'invalid-argument',
          `the drain is not safe: ${objection}; --force (the force option) starts it anyway`,
        );
    }
    // The commit fails if the directory has changed meanwhile, and the request is then repeated.
    const isCommitted = await this.#commit(answer);
    return isCommitted && request.kind === 'drain' && request.start !== undefined ? OK : retry(CHANGE_BEGUN);
  }

  #view({ groups }: Directory): ClusterView {
    const { env, settings, membership } = this.#parts;
    const now = env.clock.monotonic();
    this.#changes = new Map(
      groups.map(({ id, changedAt }) => {
        const known = this.#changes.get(id);
        return [id, known?.version === changedAt ? known : { version: changedAt, at: now }];
      }),
    );
    const unchanged = [...this.#changes].filter(([, { at }]) => now - at >= settings.mergeAfterMs).map(([id]) => id);
    return {
      settings,
      members: membership.members().map(({ id }) => id),
      live: this.#nodes.live,
      failed: this.#nodes.silentFor(settings.replaceAfterMs),
      reports: this.#nodes.groups(),
      unchanged: new Set(unchanged),
      finished: this.#finished,
    };
  }
}
