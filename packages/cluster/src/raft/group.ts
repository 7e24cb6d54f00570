import { clear, Instant, unreachable } from '@quorate/patterns/base';
import type {
  Configuration,
  NodeId,
  RaftEffect,
  RaftInput,
  RaftMessage,
  SnapshotMark,
} from '@quorate/patterns/consensus/raft';
import type { GroupId, PersistRequest } from '../storage/types.ts';
import { type GroupMessage, NO_HISTORY } from '../wire/index.ts';
import { Applier, type ApplyBudget } from './applier.ts';
import { Candidates } from './candidates.ts';
import { GroupError } from './errors.ts';
import type { GroupPort } from './group-port.ts';
import type { GroupHistory } from './histories/group-history.ts';
import type { RaftKernel } from './kernel.ts';
import type { ResolvedGroupOptions } from './options.ts';
import { HeldMessages } from './persistence/held-messages.ts';
import { Changes } from './requests/changes.ts';
import { PendingProposals } from './requests/pending-proposals.ts';
import { ReadBarriers } from './requests/read-barriers.ts';
import type { GroupStatus, Proposal, RaftGroup, StateMachine } from './types.ts';

/** Maximum size of an entry. It must fit into one frame together with its message. */
export const ENTRY_BYTES_MAX: number = 8 * 1024 * 1024;
/** The kernel (the Raft algorithm) numbers its log writes with tickets. This one marks a write it does not wait for. */
const UNASKED = 0;

interface GroupParts {
  readonly kernel: RaftKernel;
  readonly machine: StateMachine;
  readonly history: GroupHistory;
  readonly options: ResolvedGroupOptions;
  /** The state machine's position, and the log's last index. */
  readonly mark: SnapshotMark;
  readonly lastIndex: number;
  /** The size of the snapshot that the state machine was restored from, or 0. */
  readonly snapshotSizeBytes: number;
  /** Returns a number in [0, 1), to stagger the members' snapshots. */
  readonly random: () => number;
}

/** One Raft group: its kernel, its queued inputs, and the work that its effects started. Driven by `RaftHost`. */
export class HostedGroup implements RaftGroup {
  readonly id: GroupId;
  readonly machine: StateMachine;
  readonly options: ResolvedGroupOptions;
  readonly #port: GroupPort<HostedGroup>;
  readonly #kernel: RaftKernel;
  readonly #history: GroupHistory;
  readonly #termNow = (): number => this.#kernel.status.term;
  /** The last term in which this member has proposed the state machine's opening entry. */
  #openedTerm = 0;

  readonly #inputs: (RaftInput & Pick<GroupMessage, 'history'>)[] = [];
  readonly #out: RaftEffect[] = [];
  readonly #held: HeldMessages = new HeldMessages();
  readonly #send: (to: NodeId, message: RaftMessage) => void;
  #durableTicket = 0;
  #steppedTicket = 0;
  #nextId = 1;

  readonly #proposals: PendingProposals;
  readonly #reads: ReadBarriers;
  readonly #changes: Changes;
  readonly #candidates: Candidates = new Candidates();
  readonly #applier: Applier;
  #reportedApplied: number;
  #commitIndex: number;
  #logLast: number;
  #snapshotIndex: number;

  readonly #listeners: Set<(status: GroupStatus) => void> = new Set();
  #changed = false;
  #tellsCommit = false;
  #stopped = false;
  /** Whether the group is in the host's list of groups to step. */
  scheduled = false;

  constructor(port: GroupPort<HostedGroup>, id: GroupId, parts: GroupParts) {
    const { kernel, machine, options, mark } = parts;
    this.#port = port;
    this.id = id;
    this.machine = machine;
    this.options = options;
    this.#kernel = kernel;
    this.#history = parts.history;
    this.#send = (to, message) => port.send(to, id, message, parts.history.own);
    this.#reportedApplied = mark.index;
    this.#commitIndex = mark.index;
    this.#snapshotIndex = mark.index;
    this.#logLast = parts.lastIndex;
    this.#proposals = new PendingProposals(options.queuedProposalsMax);
    this.#reads = new ReadBarriers({
      timeoutMs: options.readTimeoutMs,
      answerMs: options.electionTimeoutMs,
      retryMs: options.heartbeatIntervalMs,
    });
    this.#changes = new Changes(port.self, this.#inputs);
    this.#applier = this.#makeApplier(parts);
  }

  // --- API for the group's owner

  get status(): GroupStatus {
    const { role, term, leader, commitIndex, lastIndex, configuration, damaged, progress } = this.#kernel.status;
    const appliedIndex = Math.min(this.#applier.applied.index, commitIndex);
    const snapshotIndex = this.#snapshotIndex;
    const stopped = this.#stopped;
    return {
      // A stopped group reports no leader, whatever the kernel's last state was.
      role: stopped ? 'follower' : role,
      term,
      leader: stopped ? undefined : leader,
      commitIndex,
      appliedIndex,
      lastIndex,
      snapshotIndex,
      configuration,
      damaged,
      progress: stopped ? [] : progress,
    };
  }

  propose(data: Uint8Array | (() => Uint8Array), proposal: Proposal): void {
    if (typeof data !== 'function' && data.length > ENTRY_BYTES_MAX) {
      throw new RangeError(`the entry has ${data.length} bytes, but the limit is ${ENTRY_BYTES_MAX}`);
    }
    if (this.#stopped) {
      this.#port.defer(() => proposal.refused({ reason: 'stopped', leader: undefined }));
      return;
    }
    if (this.#applier.backlogBytes > this.options.applyBacklogBytesMax) {
      this.#proposals.turnAway(proposal, { reason: 'overloaded', leader: this.#kernel.status.leader });
    } else this.#proposals.add(data, proposal);
    this.#port.schedule(this);
  }

  readBarrier(done: (error: Error | undefined) => void): void {
    if (this.#stopped) {
      this.#port.defer(() => done(stopped()));
      return;
    }
    this.#reads.add(done, this.#port.now());
    this.#port.schedule(this);
  }

  tellCommit(): void {
    this.#tellsCommit = true;
    this.#port.schedule(this);
  }

  campaign(): void {
    this.enqueue({ kind: 'campaign' });
  }

  configure(voters: readonly NodeId[], learners: readonly NodeId[]): Promise<void> {
    if (this.#stopped) return Promise.reject(stopped());
    this.#port.schedule(this);
    return this.#changes.configure(this.#nextId++, voters, learners);
  }

  transferLeadership(to: NodeId): Promise<void> {
    if (this.#stopped) return Promise.reject(stopped());
    const { role, leader, configuration } = this.#kernel.status;
    if (leader === to) return Promise.resolve();
    if (role !== 'leader') {
      const message =
        leader === undefined ? 'no leader is known' : `node ${leader} is the leader: send the request there`;
      return Promise.reject(new GroupError('not-leader', message));
    }
    if (!configuration.voters.includes(to)) {
      return Promise.reject(new GroupError('invalid-configuration', `node ${to} is not a voter of this group`));
    }
    this.#port.schedule(this);
    return this.#changes.transfer(to, Instant.add(this.#port.now(), this.options.transferTimeoutMs));
  }

  get candidates(): ReadonlyMap<NodeId, number> {
    return this.#candidates.lastIndexes;
  }

  get history(): number {
    const { id, isSettled } = this.#history.own;
    return isSettled ? id : NO_HISTORY;
  }

  get rivals(): readonly NodeId[] {
    return this.#history.rivals(this.#port.now());
  }

  onChange(listener: (status: GroupStatus) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  // --- API for the host

  /** When the next tick is due. */
  get deadline(): Instant | undefined {
    if (this.#stopped || this.#history.isSaving) return undefined;
    return least(this.#kernel.deadline, least(this.#reads.deadline, this.#changes.deadline));
  }

  /** Whether `apply` has anything to do. */
  get hasWork(): boolean {
    return this.#applier.hasWork || this.#reads.hasReady(this.#applier.applied.index);
  }

  /**
   * The state machine's position. `undefined` during a restore or within an entry, or if a snapshot has put it ahead of
   * the commit index.
   */
  get applied(): SnapshotMark | undefined {
    const { isInTransition, applied } = this.#applier;
    return isInTransition || applied.index > this.#commitIndex ? undefined : applied;
  }

  /** Resolves once no snapshot is being restored. */
  get restored(): Promise<void> {
    return this.#applier.restored;
  }

  get configuration(): Configuration {
    return this.#kernel.status.configuration;
  }

  isLeaderOf(term: number): boolean {
    const { role, term: current } = this.#kernel.status;
    return !this.#stopped && role === 'leader' && current === term;
  }

  acceptsSnapshotFrom(node: NodeId): boolean {
    return this.#history.acceptsSnapshotFrom(node);
  }

  enqueue(input: RaftInput & Pick<GroupMessage, 'history'>): void {
    if (this.#stopped) return;
    this.#inputs.push(input);
    this.#port.schedule(this);
  }

  /** Reports that all writes up to and including `ticket` are durable. */
  durable(ticket: number): void {
    if (this.#stopped || ticket <= this.#durableTicket) return;
    this.#durableTicket = ticket;
    this.#port.schedule(this);
  }

  /** Steps all queued inputs, and then a tick if `tick` is set. Messages are thus seen before timeouts. */
  step(now: Instant, tick: boolean): void {
    const kernel = this.#kernel;
    const out = this.#out;
    const history = this.#history;
    if (history.isSaving) return;
    const wasSettled = history.own.isSettled;
    if (this.#durableTicket > this.#steppedTicket) {
      this.#steppedTicket = this.#durableTicket;
      this.#held.release(this.#durableTicket, this.#send);
      kernel.step({ kind: 'persisted', ticket: this.#durableTicket }, now, out);
    }
    for (let i = 0; i < this.#inputs.length; i++) {
      const input = this.#inputs[i]!;
      if (input.kind === 'message' && !history.admits(input.from, input.message, input.history, now, this.#termNow))
        continue;
      kernel.step(input, now, out);
      if (input.kind === 'message' && input.message.kind === 'vote-request') this.#asked(input.from, input.message);
    }
    clear(this.#inputs);
    this.#reportApplied(now);
    const isHolding = this.#holdsProposals(now);
    if (this.#proposals.queued > 0 && !isHolding) {
      const id = this.#nextId++;
      this.#port.counts.proposals += this.#proposals.queued;
      this.#port.counts.batches += 1;
      kernel.step({ kind: 'propose', id, data: this.#proposals.takeBatch(id) }, now, out);
    }
    // Do this after the proposals, because their append requests may already carry the commit index.
    if (this.#tellsCommit) kernel.step({ kind: 'tell-commit' }, now, out);
    this.#tellsCommit = false;
    if (tick) this.#tick(now);
    if (this.#reads.ask(this.#nextId, now)) kernel.step({ kind: 'read', id: this.#nextId++ }, now, out);
    // The effects wait in `out` for the step that follows the write.
    if (!history.isSaving) {
      for (let i = 0; i < out.length; i++) this.#carryOut(out[i]!, now);
      clear(out);
    }
    if (history.own.isSettled !== wasSettled) this.#changed = true;
    if (isHolding && this.#changed) this.#port.schedule(this);
    this.#proposals.flushTurnedAway();
  }

  /** Applies committed entries within the budget, then completes the read barriers that have been reached. */
  apply(budget: ApplyBudget): void {
    this.#applier.run(budget);
    this.#reads.complete(this.#applier.applied.index);
  }

  /** Notifies the listeners if the status has changed. Called once per turn. */
  announce(): void {
    if (!this.#changed) return;
    this.#changed = false;
    const status = this.status;
    for (const listener of [...this.#listeners]) listener(status);
  }

  /**
   * Compacts the log after a snapshot at `mark` is durable, keeping `trailing` entries. Returns the last index to
   * release.
   */
  compacted(mark: SnapshotMark, trailing: number): number {
    this.#snapshotIndex = Math.max(this.#snapshotIndex, mark.index);
    const keepFrom = Math.min(mark.index + 1, Math.max(1, mark.index + 1 - trailing, this.#applier.trailFrom));
    this.enqueue({ kind: 'compact', mark, keepFrom });
    return keepFrom - 1;
  }

  snapshotTaken(sizeBytes: number): void {
    this.#applier.snapshotTaken(sizeBytes);
  }

  snapshotFailed(): void {
    this.#applier.snapshotFailed();
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    clear(this.#inputs);
    this.#held.clear();
    this.#applier.stop();
    this.#proposals.stop();
    this.#reads.stop(stopped());
    this.#changes.stop(stopped());
    this.#listeners.clear();
  }

  // --- Internals

  #makeApplier({ mark, snapshotSizeBytes, random }: GroupParts): Applier {
    const port = this.#port;
    return new Applier({
      machine: this.machine,
      proposals: this.#proposals,
      mark,
      snapshotSizeBytes,
      random,
      snapshotEntries: this.options.snapshotEntries,
      snapshotBytes: this.options.snapshotBytes,
      trailingBytes: this.options.trailingBytes,
      takeSnapshot: (at) => port.takeSnapshot(this, at),
      restore: () => port.restore(this),
      moved: () => port.schedule(this),
      pauseAfterSlice: port.pauseAfterSlice,
      failed: (cause) => port.fatal(new Error(`group ${this.id}: a received snapshot cannot be restored`, { cause })),
    });
  }

  /** A leader's first entries are its empty one, whose commit settles the history, and then the opening entry. */
  #holdsProposals(now: Instant): boolean {
    const { isSettled } = this.#history.own;
    const opening = this.machine.openingEntry?.();
    if (isSettled && opening === undefined) return false;
    const { role, term, lastIndex } = this.#kernel.status;
    if (role !== 'leader' || term === this.#openedTerm) return false;
    if (!isSettled) this.#history.lead(term, lastIndex === this.#snapshotIndex + 1);
    else this.#kernel.step({ kind: 'propose', id: this.#nextId++, data: [opening!] }, now, this.#out);
    if (this.#kernel.status.lastIndex === lastIndex) return true;
    this.#openedTerm = term;
    return false;
  }

  #reportApplied(now: Instant): void {
    const index = Math.min(this.#applier.applied.index, this.#commitIndex);
    if (index <= this.#reportedApplied) return;
    this.#reportedApplied = index;
    this.#kernel.step({ kind: 'applied', index }, now, this.#out);
  }

  #tick(now: Instant): void {
    this.#reads.expire(now);
    this.#changes.expire(now);
    this.#kernel.step({ kind: 'tick' }, now, this.#out);
  }

  #carryOut(effect: RaftEffect, now: Instant): void {
    switch (effect.kind) {
      case 'persist':
        this.#persist(effect.ticket, { entries: effect.entries, state: effect.state });
        return;
      case 'send':
        if (effect.after <= this.#durableTicket) this.#send(effect.to, effect.message);
        else this.#held.add(effect.after, effect.to, effect.message);
        return;
      case 'commit':
        this.#history.settle();
        this.#commitIndex = effect.entries[effect.entries.length - 1]?.index ?? this.#commitIndex;
        this.#applier.commit(effect.entries);
        return;
      case 'proposed':
        this.#proposals.accepted(effect.id, effect.firstIndex, effect.lastIndex, effect.term);
        return;
      case 'refused':
        this.#refused(effect);
        return;
      case 'read-ready':
        this.#reads.answered(effect.ids, effect.index);
        return;
      case 'read-failed':
        this.#reads.failed(effect.ids, now);
        return;
      case 'send-snapshot':
        this.#port.sendSnapshot(this, effect.to, effect.term);
        return;
      case 'restore':
        this.#restore(effect);
        return;
      case 'role':
        this.#role(effect, now);
        return;
      case 'configuration':
        this.#changed = true;
        if (effect.committed) this.#changes.configured(effect.configuration);
        return;
      case 'repaired':
        this.#changed = true;
        this.#persist(UNASKED, { entries: [], state: undefined, repaired: true });
        return;
      default:
        unreachable(effect);
    }
  }

  #persist(ticket: number, request: Omit<PersistRequest, 'group' | 'commit'>): void {
    this.#logLast = request.entries[request.entries.length - 1]?.index ?? this.#logLast;
    // Cap the commit index at this log's end, because recovery treats missing committed entries as damage.
    const commit = Math.min(this.#commitIndex, this.#logLast);
    this.#port.persist(this, ticket, { group: this.id, ...request, commit });
  }

  #refused({ id, reason, leader }: Extract<RaftEffect, { kind: 'refused' }>): void {
    const known = reason === 'not-leader' || reason === 'transferring' ? reason : 'overloaded';
    if (!this.#proposals.refused(id, { reason: known, leader })) this.#changes.refused(id, reason, leader);
  }

  #asked(from: NodeId, { lastIndex }: Extract<RaftMessage, { kind: 'vote-request' }>): void {
    const { role, leader } = this.#kernel.status;
    if (leader !== undefined || role === 'leader') return;
    if (this.#candidates.asked(from, lastIndex)) this.#changed = true;
  }

  #role({ role, leader }: Extract<RaftEffect, { kind: 'role' }>, now: Instant): void {
    this.#changed = true;
    if (role !== 'leader') this.#proposals.loseAfter(this.#commitIndex);
    if (leader !== undefined) this.#reads.leaderKnown(now);
    if (leader !== undefined || role === 'leader') this.#candidates.clear();
    this.#changes.role(leader);
  }

  /** Restarts the log after a received snapshot that is already durable, and restores the state machine from it. */
  #restore({ ticket, mark, state }: Extract<RaftEffect, { kind: 'restore' }>): void {
    this.#commitIndex = Math.max(this.#commitIndex, mark.index);
    this.#snapshotIndex = mark.index;
    this.#logLast = mark.index;
    this.#proposals.loseAfter(-1);
    this.#persist(ticket, { restart: mark, entries: [], state });
    this.#applier.restore();
  }
}

function least(a: Instant | undefined, b: Instant | undefined): Instant | undefined {
  if (a === undefined) return b;
  return b === undefined || a < b ? a : b;
}

const stopped = (): GroupError => new GroupError('stopped', 'this node is stopping');
