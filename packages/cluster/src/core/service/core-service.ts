/**
 * The consistent core on one node. It combines the state machine, its Raft group and the peer transport behind the
 * interface that the gateways and the native server use.
 */

import type { Address } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { NodeId } from '@quorate/patterns/consensus/raft';
import { encodeCommand } from '../../commands/encoding.ts';
import type { EpochRecord } from '../../protocol/epoch-records.ts';
import type { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  MemberRecord,
  RangeRequest,
  RangeResponse,
  WatchMessage,
  WatchRequest,
  WriteRequest,
  WriteResponseOf,
} from '../../protocol/requests.ts';
import type {
  CallOptions,
  CoreStatus,
  LeaseStatus,
  MemberStatus,
  RemoveMemberOptions,
} from '../../protocol/statuses.ts';
import { WaitingList } from '../../protocol/waiting-list.ts';
import type { Core, CoreMeasurements, WatchHandle } from '../core.ts';
import type { CoreMachine } from '../machine/index.ts';
import type { StateView } from '../state-view.ts';
import type { Access } from '../users/access.ts';
import { SigningKeyRotation } from '../users/signing-key-rotation.ts';
import type { UncheckedCore } from '../users/unchecked-core.ts';
import { UsersService } from '../users/users-service.ts';
import { ClusterClock } from './cluster-clock.ts';
import { Compactor, HISTORY_LIMITS_DEFAULT } from './compactor.ts';
import type { CoreBackend } from './core-backend.ts';
import type { CoreServiceParts } from './core-service-parts.ts';
import { LeaderCalls } from './leader/leader-calls.ts';
import { LeaderLeases } from './leader/leader-leases.ts';
import { LeaderRpc } from './leader/leader-rpc.ts';
import { LeaderView } from './leader/leader-view.ts';
import { CommonVersion } from './membership/common-version.ts';
import { KnownMembers } from './membership/known-members.ts';
import type { MemberCalls } from './membership/member-calls.ts';
import { memberChanges } from './membership/member-changes.ts';
import { QuotaWatch } from './quota-watch.ts';
import { FreshnessTracker } from './reads/freshness.ts';
import { LocalReads } from './reads/local-reads.ts';
import { ReadQueue } from './reads/read-queue.ts';
import { backupChunks, hashOf } from './reads/state-scans.ts';
import { SlicedJobs } from './sliced-jobs.ts';
import { UsersChanges } from './users-changes.ts';
import { AppliedReplies } from './writes/applied-replies.ts';
import { CommandSubmitter } from './writes/command-submitter.ts';
import { LocalWrites } from './writes/local-writes.ts';
import { WriteForwarding } from './writes/write-forwarding.ts';
import { WriteQueue } from './writes/write-queue.ts';

/** Maximum number of pending calls from this process, such as from gateways or the embedding application. */
const CALLS_WAITING_MAX = 131_072;
/** Interval for checking whether a member has connected, which the first use of a new command requires. */
const VERSION_PAUSE_MS = 50;
export const QUOTA_BYTES_DEFAULT: number = 2 * 1024 * 1024 * 1024;

export class CoreService implements UncheckedCore, CoreBackend {
  readonly core: Core = this;
  readonly users: UsersService;
  readonly view: LeaderView;
  readonly writes: WriteQueue;
  readonly reads: ReadQueue;
  readonly leaderLeases: LeaderLeases;
  readonly commonVersion: CommonVersion;
  readonly slices: SlicedJobs;
  readonly node: Core['node'];
  readonly backup: Core['backup'];
  readonly #parts: CoreServiceParts;
  readonly #calls: WaitingList;
  readonly #line: LeaderRpc;
  readonly #localReads: LocalReads;
  readonly #localWrites: LocalWrites;
  readonly #known: KnownMembers;
  readonly #memberCalls: MemberCalls;
  readonly quota: QuotaWatch;
  readonly #compactor: Compactor;
  readonly #current: FreshnessTracker;
  readonly #appliedReplies: AppliedReplies;
  readonly #subscriptions: Disposable[] = [];
  readonly #submitter: CommandSubmitter;
  readonly #usersChanges: UsersChanges;
  #isStopped = false;
  /** Whether this node has been removed from the cluster. Reported in `status`. */
  removed = false;

  constructor(parts: CoreServiceParts) {
    this.#parts = parts;
    this.node = parts.node;
    this.backup = parts.backup;
    const { env, group, transport } = parts;
    const { machine } = parts.machine;
    const self = NodeId.of(parts.self.id);
    this.#calls = new WaitingList(env, CALLS_WAITING_MAX);
    this.view = new LeaderView(group, self);
    this.#line = new LeaderRpc(env, transport, this.view);
    const line = this.#line;
    this.#appliedReplies = new AppliedReplies(env, parts.machine);
    const forwarding = new WriteForwarding(line, group, machine, this.#appliedReplies);
    this.writes = new WriteQueue({
      clock: env.clock,
      tasks: env.tasks,
      group,
      view: this.view,
      forward: (leader, payload, batch) => forwarding.forward(leader, payload, batch),
      ended: () => this.quota.check(),
    });
    this.reads = new ReadQueue(group, this.view);
    this.#current = new FreshnessTracker(env, this.view, this.reads, parts.onCurrent);
    this.slices = new SlicedJobs(env);
    this.#localReads = new LocalReads(this.#calls, this.reads, machine, this.slices);
    this.#localWrites = new LocalWrites(env, this.#calls, this.writes, this.view);
    const calls = new LeaderCalls(env, this.#calls, line);
    this.leaderLeases = new LeaderLeases({
      env,
      machine,
      view: this.view,
      writes: this.writes,
      reads: this.reads,
      line,
      calls,
      slices: this.slices,
      extendMs: parts.electionTimeoutMs ?? 300,
    });
    const records = (): readonly MemberRecord[] => machine.members;
    parts.machine.leases = this.leaderLeases;
    this.#known = new KnownMembers({ group, transport, records }, parts.founders, parts.onMembers);
    this.commonVersion = new CommonVersion({
      self,
      present: () => machine.commonVersion,
      members: () => this.#known.members,
      versionOf: (member) => transport.versionOf?.(member),
      write: (command) => this.submit(command.kind, encodeCommand(command), undefined),
      pause: () => sleep(env, VERSION_PAUSE_MS),
    });
    this.#submitter = new CommandSubmitter({ machine, writes: this.#localWrites, commonVersion: this.commonVersion });
    this.#usersChanges = new UsersChanges(machine);
    this.#memberCalls = memberChanges(parts, {
      line,
      calls,
      view: this.view,
      known: this.#known,
      reads: this.#localReads,
      write: (request) => this.write(request),
    });
    this.quota = new QuotaWatch({
      quotaBytes: this.quotaBytes,
      sizeBytes: () => machine.sizeBytes,
      historyBytes: () => machine.bytesBelow(machine.revision),
      alarms: () => machine.alarms,
      raise: () => this.write({ kind: 'alarm', action: 'activate', alarm: 'no-space', memberId: self }),
      clear: (alarm) => this.write({ kind: 'alarm', action: 'deactivate', ...alarm }),
    });
    this.#compactor = new Compactor({
      env,
      limits: parts.history ?? HISTORY_LIMITS_DEFAULT,
      quotaBytes: this.quotaBytes,
      machine,
      view: this.view,
      compact: (revision) => this.write({ kind: 'compact', revision }),
    });
    this.users = new UsersService({
      env,
      clusterClock: new ClusterClock(env.clock, this.view, line),
      machine,
      core: this,
      commonVersion: this.commonVersion,
      passwords: parts.passwords,
      isBehind: parts.areUsersBehind,
      // Reading `isCurrent` starts a new barrier if the last one failed.
      isUnknown: () => parts.areUsersUnknown?.() === true && !this.isCurrent,
    });
    this.#subscribe();
    if (parts.passwords !== undefined)
      this.#subscriptions.push(
        new SigningKeyRotation({ core: this, group, machine, view: this.view, passwords: parts.passwords }),
      );
  }

  #subscribe(): void {
    const { group, machine } = this.#parts;
    this.#subscriptions.push(
      group.onChange(() => this.#known.configurationChanged()),
      machine.onApplied(() => this.#known.refresh()),
      machine.onApplied(() => this.#usersChanges.check()),
      this.view.onChange(() => this.#adoptNewestVersion()),
      machine.onApplied(() => this.#compactor.check()),
      machine.onApplied(() => this.quota.checkRecovery()),
      this.view.onChange(() => this.users.syncClock()),
      this.onUsersChanged(() => this.users.syncClock()),
      this.#compactor,
      this.#line,
    );
    this.#adoptNewestVersion();
  }

  #adoptNewestVersion(): void {
    const { term } = this.view;
    const isLeading = (): boolean => !this.#isStopped && this.view.leads && this.view.term === term;
    void this.commonVersion.adoptNewest(isLeading, () => this.barrier('raise the protocol version'));
  }

  get #machine(): CoreMachine {
    return this.#parts.machine.machine;
  }

  get revision(): number {
    return this.#machine.revision;
  }

  get compactRevision(): number {
    return this.#machine.compactRevision;
  }

  get quotaBytes(): number {
    return this.#parts.quotaBytes ?? QUOTA_BYTES_DEFAULT;
  }

  get status(): CoreStatus {
    const { clusterId, self, version, pagesUrl, group, env } = this.#parts;
    const requests = () => ({ atMs: env.clock.monotonic(), reads: this.#localReads.count, ...this.writes.totals });
    const { machine } = this.#parts.machine;
    return {
      clusterId,
      memberId: self.id,
      name: self.name,
      version,
      ...(pagesUrl === undefined ? {} : { pagesUrl, requests: requests() }),
      raft: group.status,
      revision: machine.revision,
      compactRevision: machine.compactRevision,
      ...(machine.revisionGaps.length > 0 && { revisionGaps: machine.revisionGaps }),
      sizeBytes: machine.sizeBytes,
      quotaBytes: this.quotaBytes,
      alarms: machine.alarms,
      leaderChanges: this.view.changes,
      writesFailed: this.writes.failed + this.#localWrites.leaderless,
      writesPending: this.writes.inFlight,
      removed: this.removed,
      ...(this.#parts.isStarting?.() === true && { starting: true }),
    };
  }

  get measured(): CoreMeasurements | undefined {
    return this.#parts.measured?.();
  }

  get isCurrent(): boolean {
    return this.#current.value;
  }

  hasRoomFor(requests: number, bytes: number): boolean {
    return this.writes.hasRoomFor(requests, bytes);
  }

  get members(): readonly MemberStatus[] {
    return this.#known.members;
  }

  addressOf(member: NodeId | undefined): Address | undefined {
    return this.#known.addressOf(member);
  }

  write<K extends WriteRequest['kind']>(
    request: Extract<WriteRequest, { kind: K }>,
    options?: CallOptions,
  ): Promise<WriteResponseOf[K]> {
    return this.writeAs(request, undefined, options) as Promise<WriteResponseOf[K]>;
  }

  writeAs(request: WriteRequest, access: Access | undefined, options: CallOptions | undefined): Promise<unknown> {
    return this.#submitter.write(request, access, options);
  }

  submit(what: string, command: Uint8Array, options: CallOptions | undefined): Promise<unknown> {
    return this.#submitter.submit(what, command, options);
  }

  rangeIf(
    request: RangeRequest,
    rejection: () => CoreError | undefined,
    options: (CallOptions & { serializable?: boolean }) | undefined,
  ): Promise<RangeResponse> {
    return this.#localReads.range(request, options, rejection);
  }

  barrier(what: string, options?: CallOptions): Promise<void> {
    return this.#localReads.barrier(what, options);
  }

  onUsersChanged(listener: () => void): Disposable {
    return this.#usersChanges.listen(listener);
  }

  range(request: RangeRequest, options?: CallOptions & { serializable?: boolean }): Promise<RangeResponse> {
    return this.#localReads.range(request, options);
  }

  readNow(request: RangeRequest): RangeResponse | CoreError {
    return this.#machine.range(request);
  }

  readReply(...args: Parameters<CoreBackend['readReply']>): void {
    this.#localReads.reply(...args);
  }

  get state(): CoreBackend['state'] {
    return this.#machine;
  }

  watch(request: WatchRequest, deliver: (message: WatchMessage) => void): WatchHandle {
    return this.#machine.watch(request, deliver);
  }

  grantLease(request: Omit<LeaseGrantRequest, 'kind'>, options?: CallOptions): Promise<LeaseGrantResponse> {
    return this.write({ kind: 'lease-grant', ...request }, options);
  }

  keepAlive(
    leaseId: number,
    options?: CallOptions,
  ): Promise<{ readonly ttlSeconds: number; readonly revision: number }> {
    return this.leaderLeases.keepAliveCall(leaseId, options);
  }

  leaseStatus(leaseId: number, options?: CallOptions & { keys?: boolean }): Promise<LeaseStatus> {
    return this.leaderLeases.statusCall(leaseId, options);
  }

  async leases(options?: CallOptions & { serializable?: boolean }): Promise<readonly number[]> {
    if (options?.serializable !== true) await this.#localReads.barrier('list the leases', options);
    return this.#machine.leaseIds;
  }

  hash(revision: number): ReturnType<Core['hash']> {
    return hashOf(this.#parts.env, this.#machine, revision);
  }

  addMember(member: Omit<MemberRecord, 'id'>, options: CallOptions & { learner: boolean }): Promise<MemberStatus> {
    return this.#memberCalls.add(member, options.learner, options);
  }

  promoteMember(id: number, options?: CallOptions): Promise<void> {
    return this.#memberCalls.promote(id, options);
  }

  removeMember(id: number, options?: RemoveMemberOptions): Promise<void> {
    return this.#memberCalls.remove(id, options);
  }

  updateMember(member: MemberRecord, options?: CallOptions): Promise<void> {
    return this.#memberCalls.update(member, options);
  }

  moveLeader(to: number, options?: CallOptions): Promise<void> {
    return this.#memberCalls.moveLeader(to, options);
  }

  /** Streams a backup with everything acknowledged before the call, or with `serializable` this node's state. */
  async *snapshot(options?: { readonly serializable?: boolean }): AsyncGenerator<Uint8Array, void> {
    if (options?.serializable !== true) await this.#localReads.barrier('snapshot');
    yield* backupChunks(this.#parts.env, this.#machine);
  }

  advance(records: readonly EpochRecord[]): Promise<readonly EpochRecord[]> {
    return this.#submitter.advance(records);
  }

  freeze(): StateView {
    return this.#machine.freeze();
  }

  onApplied(listener: () => void): Disposable {
    return this.#parts.machine.onApplied(listener);
  }

  /** Whether writes or other calls are in flight. */
  get busy(): boolean {
    return this.writes.inFlight > 0 || this.#calls.size > 0;
  }

  /**
   * Transfers leadership if this node leads and there is another voter. Rejects if that takes longer than `timeoutMs`.
   */
  async handOver(timeoutMs: number): Promise<void> {
    if (!this.view.leads || this.#parts.group.status.configuration.voters.length < 2) return;
    await this.moveLeader(0, { timeoutMs });
  }

  /** Refuses new requests and rejects pending ones. The caller must stop the Raft group. */
  stop(): void {
    this.#isStopped = true;
    this.writes.stop();
    this.#appliedReplies[Symbol.dispose]();
    this.#localWrites[Symbol.dispose]();
    this.leaderLeases[Symbol.dispose]();
    this.#current[Symbol.dispose]();
    this.#calls.stop((waiter) => coreError('stopped', { outcome: waiter.outcome }));
    for (const subscription of this.#subscriptions) subscription[Symbol.dispose]();
    this.view[Symbol.dispose]();
  }
}
