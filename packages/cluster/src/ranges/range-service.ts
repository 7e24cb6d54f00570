/**
 * One node's part of the transactional key-value store. docs/internals/transactions.md explains the design.
 *
 *     client -> Coordinator (any node) -> Router -> RangeLeader -> CommandBatcher -> Raft -> RangeMachine
 *                      |                                              |
 *                      +------------> Timestamps <--------------------+
 *
 * The service is dormant, with no timer and no file, until a client uses the store or the directory's leader calls.
 */

import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreUsers } from '../core/core.ts';
import { KvError, type KvStore } from '../kv/store.ts';
import { CoreError } from '../protocol/errors.ts';
import type { HealthSource } from '../protocol/health.ts';
import { coreError } from '../protocol/messages.ts';
import type { GroupStatus, RaftCounters } from '../raft/index.ts';
import type { RollCall } from '../raft/roll-call.ts';
import type { PeerTransport } from '../transport/types.ts';
import { LocalCalls } from './client/local-calls.ts';
import { RangeAdministration } from './client/range-administration.ts';
import { RangeStore } from './client/range-store.ts';
import { objectionToCaller, objectionToRequest } from './coordinator/admission.ts';
import { Coordinator } from './coordinator/coordinator.ts';
import { objectionToDeparture } from './directory/departure.ts';
import { type CoreAccess, FoundingRecord } from './founding-record.ts';
import { RangeHealth } from './health.ts';
import { DIRECTORY_GROUP, groupName } from './protocol/directory.ts';
import {
  type ClientRequest,
  failed,
  OK,
  type PeerRequest,
  type Reply,
  retry,
  type Sync,
  UNKNOWN,
} from './protocol/messages.ts';
import type { RangesStatus, ReplicaSummary } from './protocol/status.ts';
import type { ReplicaStorageParts } from './replicas/replica-storage.ts';
import { Replicas } from './replicas/replicas.ts';
import { NO_LEADER, Peers } from './routing/peers.ts';
import { Router } from './routing/router.ts';
import { type Settings, settingsOf } from './settings.ts';
import { Pauses } from './support/pauses.ts';
import { Rounds } from './support/rounds.ts';
import { CommitWait } from './time/commit-wait.ts';
import { Timestamps } from './time/timestamps.ts';

const TICK_MS = 100;
const LOCAL_TIMEOUT_MS = 5000;
const ORACLE_TIMEOUT_MS = 1000;
/** How long a member's removal waits for its replicas to move, before it asks the operator to try again. */
const DRAIN_WAIT_MS = 2500;

const NEVER_USED: RangesStatus = { ranges: [], nodes: [] };

/** The work of the key-value store on one node. */
export interface RangeCounters extends RaftCounters {
  /** The number of requests to other nodes, apart from Raft's. */
  readonly requestsSent: number;
  /** The number of requests for timestamps that this node has received. */
  readonly oracleRequests: number;
}

export interface RangeServiceParts extends ReplicaStorageParts, CoreAccess {
  readonly transport: PeerTransport & { isReachable(peer: NodeId): boolean };
  readonly rollCall: RollCall;
  readonly isCoreCurrent: () => boolean;
  readonly isCoreRestored: () => boolean;
}

export class RangeService {
  readonly #parts: RangeServiceParts;
  readonly #env: Env;
  readonly #settings: Settings;
  readonly #pauses: Pauses;
  readonly #record: FoundingRecord;
  readonly #peers: Peers;
  readonly #router: Router;
  readonly #replicas: Replicas;
  readonly #coordinator: Coordinator;
  readonly #commitWait: CommitWait;
  readonly #foundings: Rounds<Reply>;
  readonly #localCalls: LocalCalls;
  readonly #health: RangeHealth;
  readonly #closed: AbortController = new AbortController();
  #oracleRequests = 0;
  #ticker: Disposable | undefined;
  #phase: 'opening' | 'serving' | 'leaving' | 'stopped' = 'opening';

  constructor(parts: RangeServiceParts) {
    const { env, core, config, transport } = parts;
    this.#parts = parts;
    this.#env = env;
    this.#settings = settingsOf(config);
    this.#pauses = new Pauses(env);
    this.#record = new FoundingRecord(parts);
    this.#peers = new Peers(transport, (group, request) => this.#servePeer(group, request));
    this.#router = new Router(this.#peers);
    this.#commitWait = new CommitWait(env, this.#pauses, () => config.clockBound?.());
    this.#localCalls = new LocalCalls(env, (request, users) => this.serve(request, users));
    this.#foundings = new Rounds(env.tasks, () => this.#found());
    const timestamps = new Timestamps(env.tasks, (count) => this.#issueTimestamps(count));
    this.#coordinator = new Coordinator(this.#router, timestamps);
    this.#replicas = new Replicas({
      ...parts,
      settings: this.#settings,
      peers: this.#peers,
      router: this.#router,
      timestamps,
      spawn: (work) => void work.catch((error: unknown) => this.#fail(error)),
      membership: {
        members: () => core.members,
        founding: () => this.#record.founding,
        markFounded: () => this.#record.markFounded(),
      },
    });
    this.#health = new RangeHealth({
      ...parts,
      clock: env.clock,
      self: transport.self,
      isMember: (node) => core.members.some(({ id }) => id === node),
      settings: this.#settings,
      record: this.#record,
      router: this.#router,
      replicas: this.#replicas,
    });
  }

  get health(): HealthSource {
    return this.#health;
  }

  /** This node's replicas, for a roll call. */
  statuses(): readonly (readonly [string, GroupStatus])[] {
    return Array.from(this.#replicas.statuses(), ([id, status]) => [groupName(id), status]);
  }

  /** Undefined if this node has never had a replica. */
  get counters(): RangeCounters | undefined {
    const raft = this.#replicas.counters;
    return raft && { ...raft, requestsSent: this.#peers.sent, oracleRequests: this.#oracleRequests };
  }

  summaries(): readonly ReplicaSummary[] {
    return this.#replicas.summaries();
  }

  async open(): Promise<void> {
    await this.#replicas.open();
    if (this.#phase !== 'opening') return;
    this.#phase = 'serving';
    if (this.#replicas.isOpen) this.#wake();
  }

  /**
   * Serves a client. Throws a `CoreError` if `users` denies the request. The promise never rejects. The node
   * itself passes no `users`.
   */
  serve(request: ClientRequest, users: CoreUsers | undefined): Promise<Reply> {
    const denial = users && objectionToCaller(users, request);
    if (denial !== undefined) throw denial;
    const objection = objectionToRequest(request);
    if (objection !== undefined) return Promise.resolve(objection);
    if (this.#router.directory !== undefined) return this.#coordinator.serve(request);
    return request.kind === 'administer' && request.request.kind === 'status'
      ? this.#dormantStatus()
      : this.#foundings.join();
  }

  /** Returns the store for callers in this process, with the permissions that `users` enforces. */
  storeFor(users: CoreUsers | undefined): KvStore {
    return new RangeStore(this.#env, this.#localCalls.senderFor(users), LOCAL_TIMEOUT_MS, this.#closed.signal);
  }

  /** Returns the operator's commands for callers in this process. */
  administrationFor(users: CoreUsers | undefined): RangeAdministration {
    return new RangeAdministration(this.#env, this.#localCalls.senderFor(users), LOCAL_TIMEOUT_MS);
  }

  /**
   * Prepares the removal of a member. Rejects with `unhealthy-cluster` if the ranges cannot do without it, and with
   * `configuration-in-progress` while its replicas are moving.
   */
  async release(member: number): Promise<void> {
    const { core, rollCall } = this.#parts;
    if (!this.#record.exists) return;
    const members = core.members.map(({ id }) => id);
    const roll = await rollCall.call(members);
    const { directory } = this.#router;
    if (directory === undefined && !this.#record.isFounded && !roll.hasResponded(member)) return;
    const detail =
      directory === undefined
        ? 'the directory of ranges is unavailable, so it is unknown which ranges need the member'
        : objectionToDeparture(directory, roll, { node: member, members, replicas: this.#settings.replicas });
    if (detail !== undefined) throw coreError('unhealthy-cluster', { detail });
    // The replicas of an unreachable member are rebuilt after its removal.
    if (!roll.hasResponded(member)) return;
    try {
      await this.administrationFor(undefined).drain(member, { force: true, timeoutMs: DRAIN_WAIT_MS });
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      const detail = `the member still has ranges of the key-value store (${error.message}): wait with "quorate ranges drain"`;
      throw coreError('configuration-in-progress', { detail });
    }
  }

  /** Passes this node's leaderships to other nodes, within `timeoutMs`. */
  async handOver(timeoutMs: number): Promise<void> {
    this.#phase = 'leaving';
    if (this.#replicas.isOpen) await this.#pauses.sleep(timeoutMs, this.#replicas.handOver());
  }

  async close(): Promise<void> {
    this.#phase = 'stopped';
    this.#ticker?.[Symbol.dispose]();
    this.#pauses.stop();
    this.#closed.abort();
    this.#localCalls.stop();
    await this.#replicas.close();
  }

  #servePeer(group: number, request: PeerRequest): Reply | Promise<Reply> {
    if (this.#phase === 'stopped') return NO_LEADER;
    try {
      if (request.kind === 'sync') return this.#phase === 'serving' ? this.#sync(request) : NO_LEADER;
      if (request.kind === 'found') {
        if (this.#phase !== 'serving') return NO_LEADER;
        this.#replicas.found(request.founding.founders);
        this.#wake();
        return OK;
      }
      if (request.kind === 'timestamps') this.#oracleRequests += 1;
      const reply = this.#replicas.get(group)?.serve(request) ?? NO_LEADER;
      return reply instanceof Promise ? reply.catch(this.#fail) : reply;
    } catch (error) {
      return this.#fail(error);
    }
  }

  #sync(sync: Sync): Reply {
    const router = this.#router;
    this.#wake();
    if (sync.directory !== undefined && sync.version > (router.directory?.version ?? 0)) {
      router.update(sync.directory);
      this.#replicas.follow(sync.directory);
    }
    const version = router.directory?.version ?? 0;
    if (version !== sync.version) return { kind: 'report', version, groups: [] };
    for (const leader of sync.leaders) router.learnLeader(leader);
    this.#health.synced(sync, router.directory!);
    return { kind: 'report', version, groups: this.#replicas.sync(sync) };
  }

  async #issueTimestamps(count: number): Promise<readonly number[] | undefined> {
    if (this.#router.directory?.timestamps === 'commit-wait') return this.#commitWait.issue(count);
    const reply = await this.#router.call(DIRECTORY_GROUP, { kind: 'timestamps', count }, ORACLE_TIMEOUT_MS);
    return reply.kind === 'timestamps' ? reply.timestamps : undefined;
  }

  /** Starts the store at its first use. Returns the reply to the requests that arrive before the directory does. */
  async #found(): Promise<Reply> {
    const { core, config, transport } = this.#parts;
    if (this.#record.isFounded) return retry('this node has not received the directory of ranges yet');
    type Member = (typeof core.members)[number];
    const isDown = ({ id }: Member): boolean => id !== transport.self && !transport.isReachable(id as NodeId);
    const rank = (member: Member): number => (isDown(member) ? 2 : 0) + (member.isLearner ? 1 : 0);
    try {
      await core.barrier('start the key-value store');
      const candidates = [...core.members].sort((a, b) => rank(a) - rank(b) || a.id - b.id);
      const founders = candidates.slice(0, this.#settings.replicas);
      // The choice is permanent and needs every founder, so a member that never returns would block the store forever.
      const down = founders.find(isDown);
      if (down !== undefined && !this.#record.exists)
        return retry(`member ${down.name || down.id} is unreachable, and the first use needs it: start or remove it`);
      const founding = await this.#record.propose({
        founders: founders.map(({ id }) => id),
        timestamps: config.clockBound === undefined ? 'oracle' : 'commit-wait',
      });
      for (const node of founding?.founders ?? []) {
        this.#peers.send(node, DIRECTORY_GROUP, { kind: 'found', founding: founding! }, ORACLE_TIMEOUT_MS, () => {});
      }
    } catch (error) {
      if (!(error instanceof CoreError)) return this.#fail(error);
      return error.code === 'wrong-protocol' ? failed('unsupported', error.message) : retry(error.message);
    }
    await this.#pauses.sleep(TICK_MS);
    return retry('the key-value store is starting');
  }

  /** Asking for the status does not start the store. */
  async #dormantStatus(): Promise<Reply> {
    const isCurrent = await this.#parts.core.barrier('look for the key-value store').then(
      () => true,
      () => false,
    );
    if (!isCurrent) return retry('the cluster has no leader');
    return this.#record.exists ? this.#foundings.join() : { kind: 'status', json: JSON.stringify(NEVER_USED) };
  }

  #wake(): void {
    if (this.#ticker !== undefined) return;
    const { clock, timers } = this.#env;
    const tick = (): void => {
      this.#ticker = timers.at(Instant.add(clock.monotonic(), TICK_MS), tick);
      try {
        this.#replicas.tick();
      } catch (error) {
        this.#fail(error);
      }
    };
    this.#ticker = timers.at(clock.monotonic(), tick);
  }

  readonly #fail = (error: unknown): Reply => {
    if (this.#phase !== 'stopped') this.#parts.onFatal(error instanceof Error ? error : new Error(String(error)));
    return UNKNOWN;
  };
}
