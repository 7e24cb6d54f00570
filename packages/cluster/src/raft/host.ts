import type { Env } from '@quorate/env';
import type { EarliestTimer } from '@quorate/env/async';
import { clear, Instant } from '@quorate/patterns/base';
import {
  type Configuration,
  LostDataError,
  type NodeId,
  Raft,
  type RaftRestart,
} from '@quorate/patterns/consensus/raft';
import type { GroupId, HistoryStore, LogStore, SnapshotStore } from '../storage/types.ts';
import { Channels } from '../transport/channels.ts';
import type { PeerTransport } from '../transport/types.ts';
import { type GroupMessage, HISTORIES_SINCE, INHERITED_HISTORY, readRaftMessages } from '../wire/index.ts';
import { createAlarm } from './alarm.ts';
import { type ApplyBudget, isSpent } from './applier.ts';
import { Deadlines } from './deadlines.ts';
import { HostedGroup } from './group.ts';
import type { GroupCounts, GroupPort } from './group-port.ts';
import { GroupHistory } from './histories/group-history.ts';
import type { CreateKernel } from './kernel.ts';
import { type GroupOptions, resolveGroupOptions } from './options.ts';
import { Outbox } from './outbox.ts';
import { PersistBatch } from './persistence/persist-batch.ts';
import { recover, restoreMachine } from './persistence/restart.ts';
import { GroupSnapshots } from './snapshots/group-snapshots.ts';
import { takeSnapshot } from './snapshots/snapshot-taking.ts';
import type { RaftGroup, StateMachine } from './types.ts';

/** How much all groups together apply in one turn before I/O is served again. */
const APPLY_ENTRIES_PER_TURN = 4096;
const APPLY_BYTES_PER_TURN: number = 4 * 1024 * 1024;
const APPLY_MS_PER_TURN = 8;
/** A step's effects can cause further steps. After this many rounds, the rest waits for the next turn. */
const ROUNDS_PER_TURN = 4;

export interface RaftHostParts {
  readonly env: Env;
  readonly self: NodeId;
  readonly transport: PeerTransport;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  /** Without it, all foundings of a group count as one history. */
  readonly histories?: {
    readonly store: HistoryStore;
    /** False if a node of a version before `HISTORIES_SINCE` may be or become a member of a group that begins now. */
    readonly mayDraw: () => boolean;
  };
  /** Creates the Raft state machine. Default: `Raft` from the patterns. Tests substitute faulty ones. */
  readonly createKernel?: CreateKernel;
  /** The time between two slices of an entry. Simulations set it, because computing takes no time there. */
  readonly slicePauseMs?: number | undefined;
  /** Above this log size, the groups that pin its oldest segment are forced to take a snapshot. Default 512 MiB. */
  readonly logBytesMax?: number;
  /**
   * Whether an interrupted snapshot transfer continues where it stopped. Default true. It must be false if
   * `SnapshotStore.openForSending` can return different bytes for the same position in the log.
   */
  readonly resumesSnapshots?: boolean;
  /**
   * Called once if the disk fails or an invariant is violated. The host has then stopped, and the process must exit.
   */
  readonly onFatal: (reason: Error) => void;
}

export interface RaftCounters {
  /** The number of entries proposed on this node, and of the batches that carried them. */
  readonly proposals: number;
  readonly batches: number;
  /** The number of event-loop turns in which the host ran. */
  readonly turns: number;
  /** Calls of `LogStore.persist`. Each covers all groups. */
  readonly persists: number;
  readonly frames: number;
  readonly messages: number;
  readonly bytes: number;
  readonly snapshotsTaken: number;
  readonly snapshotsSent: number;
  readonly snapshotsReceived: number;
}

/**
 * Runs many Raft groups over one log, one socket per peer and one timer (Singular Update Queue).
 *
 * Inputs are processed at the end of each event-loop turn: messages, then proposals, then timeouts. The output of all
 * groups is sent together, as one frame per peer and priority, and then written to the disk as one batch. Committed
 * entries are applied last, within a budget per turn.
 */
export class RaftHost {
  readonly #parts: RaftHostParts;
  readonly #groups: Map<GroupId, HostedGroup> = new Map();
  readonly #port: GroupPort<HostedGroup>;
  readonly #outbox: Outbox;
  readonly #batch: PersistBatch;
  readonly #snapshots: GroupSnapshots;
  readonly #deadlines: Deadlines<HostedGroup> = new Deadlines();
  readonly #alarm: EarliestTimer;
  readonly #reachability: Disposable;

  #toStep: HostedGroup[] = [];
  #stepping: HostedGroup[] = [];
  readonly #due: HostedGroup[] = [];
  readonly #toApply: Set<HostedGroup> = new Set();
  readonly #toAnnounce: Set<HostedGroup> = new Set();
  readonly #inbound: GroupMessage[] = [];
  #deferred = false;
  #ticking = false;
  #stopped = false;
  #turns = 0;
  readonly #counts: GroupCounts = { proposals: 0, batches: 0 };
  readonly #now: () => Instant;
  readonly #run: () => void = () => this.#turn();

  constructor(parts: RaftHostParts) {
    const { env, transport, log } = parts;
    this.#parts = parts;
    this.#now = () => env.clock.monotonic();
    this.#outbox = new Outbox(transport);
    this.#batch = new PersistBatch(log);
    this.#snapshots = new GroupSnapshots({
      ...parts,
      group: (id) => this.#groups.get(id),
      fatal: (reason) => this.#fatal(reason),
    });
    this.#alarm = createAlarm(env, () => {
      this.#ticking = true;
      this.#defer();
    });
    this.#port = this.#makePort();
    transport.receive(Channels.raft, (from, payload) => this.#receive(from, payload));
    this.#reachability = transport.onReachable((peer, reachable) => {
      if (!reachable) this.#unreachable(peer);
    });
    void log.failed.then((reason) => this.#fatal(reason));
  }

  get counters(): RaftCounters {
    const { frames, messages, bytes } = this.#outbox;
    const { taken, sent, received } = this.#snapshots;
    const snapshots = { snapshotsTaken: taken, snapshotsSent: sent, snapshotsReceived: received };
    return { ...this.#counts, turns: this.#turns, persists: this.#batch.count, frames, messages, bytes, ...snapshots };
  }

  /**
   * Starts a group from its data on disk or, if there is none, from `initial` (empty on a joining node). Resolves once
   * the state machine has been restored.
   */
  async addGroup(
    id: GroupId,
    machine: StateMachine,
    options: GroupOptions,
    initial: Configuration,
  ): Promise<RaftGroup> {
    const { env, self, log, snapshots, createKernel = newRaft } = this.#parts;
    if (this.#groups.has(id)) throw new RangeError(`group ${id} is hosted here already`);
    const { restart, reset } = recover(id, { log, snapshots }, initial, env.log);
    const restored = await restoreMachine(id, snapshots, machine);
    // A first start stores the initial configuration in a snapshot, so later starts ignore `initial`.
    const isIntact = restart.founding === true || !restart.damaged;
    const fresh = isIntact && !log.recovered.has(id) && snapshots.latest(id) === undefined;
    if (fresh && initial.voters.length > 0) {
      await takeSnapshot(id, restart.mark, { machine, snapshots, tasks: env.tasks, stopped: () => this.#stopped });
    }
    if (this.#stopped) throw new Error('the host has stopped');
    if (reset !== undefined) log.persist([reset], () => {});
    const random = env.random.stream(`raft/${id}`);
    const snapshotRandom = env.random.stream(`snapshots/${id}`);
    const raftOptions = { ...options, id: self, random: (): number => random.uint32() };
    const resolved = resolveGroupOptions(options);
    const group = new HostedGroup(this.#port, id, {
      kernel: createKernel(raftOptions, restart, this.#now()),
      machine,
      history: this.#historyOf(id, restart, resolved.electionTimeoutMs),
      options: resolved,
      mark: restart.mark,
      snapshotSizeBytes: restored?.sizeBytes ?? 0,
      random: () => snapshotRandom.float(),
      lastIndex: restart.entries[restart.entries.length - 1]?.index ?? restart.mark.index,
    });
    this.#groups.set(id, group);
    this.#schedule(group);
    return group;
  }

  /**
   * Stops one group, and fails its pending proposals and reads. Its data stays on the disk, for the caller to delete.
   */
  async removeGroup(id: GroupId): Promise<void> {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#groups.delete(id);
    group.stop();
    this.#toStep = this.#toStep.filter((other) => other !== group);
    this.#toApply.delete(group);
    await Promise.all([this.#snapshots.removed(id), group.restored]);
  }

  /** Stops all groups and fails pending proposals and reads. The caller must close the log, snapshots and transport. */
  async stop(): Promise<void> {
    this.#halt();
    await this.#snapshots.stop();
  }

  // --- Inputs

  #receive(from: NodeId, payload: Uint8Array): void {
    if (this.#stopped) return;
    const inbound = this.#inbound;
    readRaftMessages(payload, inbound);
    for (const { group, message, history } of inbound) {
      this.#groups.get(group as GroupId)?.enqueue({ kind: 'message', from, message, history });
    }
    clear(inbound);
  }

  #unreachable(peer: NodeId): void {
    for (const group of this.#groups.values()) {
      const { voters, outgoing, learners } = group.configuration;
      if (voters.includes(peer) || outgoing.includes(peer) || learners.includes(peer)) {
        group.enqueue({ kind: 'unreachable', peer });
      }
    }
  }

  #schedule(group: HostedGroup): void {
    if (this.#stopped || this.#groups.get(group.id) !== group) return;
    if (!group.scheduled) {
      group.scheduled = true;
      this.#toStep.push(group);
    }
    this.#defer();
  }

  #defer(): void {
    if (this.#deferred || this.#stopped) return;
    this.#deferred = true;
    this.#parts.env.tasks.defer(this.#run);
  }

  // --- The turn

  #turn(): void {
    this.#deferred = false;
    if (this.#stopped) return;
    try {
      this.#turns += 1;
      const budget: ApplyBudget = {
        entries: APPLY_ENTRIES_PER_TURN,
        bytes: APPLY_BYTES_PER_TURN,
        until: Instant.add(this.#now(), APPLY_MS_PER_TURN),
        now: this.#now,
      };
      for (let round = 0; round < ROUNDS_PER_TURN; round++) {
        this.#step();
        // Send first, because a follower's round trip takes longer than the local write. Both are asynchronous.
        this.#outbox.flush();
        this.#batch.flush();
        if (!this.#apply(budget) && this.#toStep.length === 0) break;
      }
      for (const group of this.#toAnnounce) group.announce();
      this.#toAnnounce.clear();
      this.#alarm.arm(this.#deadlines.next);
      if (this.#toStep.length > 0 || this.#toApply.size > 0) this.#defer();
    } catch (error) {
      this.#fatal(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #step(): void {
    const now = this.#now();
    if (this.#ticking) this.#deadlines.due(now, this.#due);
    this.#ticking = false;
    const groups = this.#toStep;
    this.#toStep = this.#stepping;
    this.#stepping = groups;
    // Step messages before ticks, because a message may postpone a deadline.
    for (const group of groups) {
      group.scheduled = false;
      this.#stepOne(group, now, false);
    }
    clear(groups);
    for (const group of this.#due) {
      const { deadline } = group;
      if (deadline !== undefined && deadline <= now) this.#stepOne(group, now, true);
      else this.#deadlines.update(group);
    }
    clear(this.#due);
  }

  #stepOne(group: HostedGroup, now: Instant, tick: boolean): void {
    try {
      group.step(now, tick);
    } catch (error) {
      if (!(error instanceof LostDataError)) throw error;
      this.#forgot(group, error);
      return;
    }
    this.#deadlines.update(group);
    if (group.hasWork) this.#toApply.add(group);
    this.#toAnnounce.add(group);
  }

  /**
   * Handles a log that lacks acknowledged entries, as when an older copy of the directory was put back. Records that
   * durably, so that after a restart the node does not vote until it has caught up.
   */
  #forgot(group: HostedGroup, error: LostDataError): void {
    group.stop();
    const advice = 'start the node again: it will vote once it has caught up';
    const reason = new Error(`${error.message}; is this an older copy of its directory? ${advice}`, { cause: error });
    const note = { group: group.id, entries: [], state: undefined, commit: error.commit };
    this.#parts.log.persist([note], () => this.#fatal(reason));
  }

  /** Returns whether anything was applied. */
  #apply(budget: ApplyBudget): boolean {
    if (this.#toApply.size === 0 || isSpent(budget)) return false;
    for (const group of this.#toApply) {
      group.apply(budget);
      // Move a group with more work to the end, so that groups take turns.
      this.#toApply.delete(group);
      if (group.hasWork) this.#toApply.add(group);
      if (isSpent(budget)) break;
    }
    return true;
  }

  // --- Services for groups

  #makePort(): GroupPort<HostedGroup> {
    const { env, self, slicePauseMs, transport } = this.#parts;
    return {
      self,
      counts: this.#counts,
      now: this.#now,
      defer: (fn) => env.tasks.defer(fn),
      pauseAfterSlice:
        slicePauseMs === undefined
          ? undefined
          : (resume) => env.timers.at(Instant.add(this.#now(), slicePauseMs), resume),
      schedule: (group) => this.#schedule(group),
      send: (to, group, message, history) => {
        if ((transport.versionOf?.(to) ?? HISTORIES_SINCE) >= HISTORIES_SINCE)
          this.#outbox.add(to, group, message, history);
        // A node of an earlier version would take any history for its own.
        else if (history.id <= INHERITED_HISTORY) this.#outbox.add(to, group, message, undefined);
      },
      persist: (group, ticket, request) => this.#batch.add(group, ticket, request),
      sendSnapshot: (group, to, term) => this.#snapshots.send(group, to, term),
      takeSnapshot: (group, mark) => {
        this.#snapshots.take(group, mark, group.options.trailingEntries);
        this.#relieveLog();
      },
      restore: (group) => this.#snapshots.restore(group),
      fatal: (reason) => this.#fatal(reason),
    };
  }

  #historyOf(id: GroupId, restart: RaftRestart, electionTimeoutMs: number): GroupHistory {
    const { env, log, histories } = this.#parts;
    return new GroupHistory({
      stored: histories?.store.get(id),
      restart,
      commitIndex: log.recovered.get(id)?.commit ?? 0,
      electionTimeoutMs,
      random: env.random.stream(`history/${id}`),
      mayDraw: () => histories?.mayDraw() === true,
      save: (history, durable) => {
        if (histories === undefined) return durable();
        histories.store.set(id, history).then(
          () => {
            durable();
            const group = this.#groups.get(id);
            if (group !== undefined) this.#schedule(group);
          },
          (cause: Error) =>
            this.#fatal(new Error(`the disk failed, and this node must stop: ${cause.message}`, { cause })),
        );
      },
    });
  }

  /** Forces snapshots of idle groups, which could otherwise pin the shared log's oldest segment forever. */
  #relieveLog(): void {
    const { log, logBytesMax = LOG_BYTES_MAX } = this.#parts;
    if (log.sizeBytes <= logBytesMax) return;
    for (const id of log.holders) {
      const group = this.#groups.get(id);
      if (group?.applied !== undefined) this.#snapshots.letGo(group, group.applied);
    }
  }

  // --- Shutdown

  #fatal(reason: Error): void {
    if (this.#stopped) return;
    this.#parts.env.log.error('this node is stopping after a fatal error', { reason: reason.message });
    this.#halt();
    this.#parts.onFatal(reason);
  }

  #halt(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#alarm[Symbol.dispose]();
    this.#reachability[Symbol.dispose]();
    for (const group of this.#groups.values()) group.stop();
    void this.#snapshots.stop();
    clear(this.#toStep);
    this.#toApply.clear();
  }
}

const LOG_BYTES_MAX: number = 512 * 1024 * 1024;
const newRaft: CreateKernel = (options, restart, now) => new Raft(options, restart, now);
