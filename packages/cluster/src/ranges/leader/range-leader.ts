/** Serves a range while this node leads it. It exists for one term, from the first confirmed heartbeat round. */
import type { Lock } from '../machine/lock-table.ts';
import type { RangeObserver } from '../machine/range-state.ts';
import { holds } from '../machine/validation.ts';
import { sizeOf, sizeOfWrites } from '../machine/version-store.ts';
import type { Command, Decision, Version } from '../protocol/commands.ts';
import type { Transfer } from '../protocol/directory.ts';
import { failed, type GroupReport, MOVED, OK, type RangeRequest, type Reply, retry } from '../protocol/messages.ts';
import { containsKey } from '../protocol/spans.ts';
import { anchorOf, type Check, isOlder, type Transaction } from '../protocol/transactions.ts';
import { NO_LEADER } from '../routing/peers.ts';
import type { Timestamps } from '../time/timestamps.ts';
import { AscendingLoad } from './ascending-load.ts';
import { CommandBatcher } from './command-batcher.ts';
import { Exporter } from './exporter.ts';
import type { LeaderContext } from './leader-context.ts';
import { LoadMeter } from './load-meter.ts';
import { Resolver } from './resolver.ts';
import { LOCKED, serveRead } from './snapshot-reads.ts';
import { Sweeper } from './sweeper.ts';
import { Waiters } from './waiters.ts';

const LOCK_WAIT_MS = 500;
/** How many locks one command waits for in turn. */
const LOCK_WAITS_MAX = 3;
/** How long a write waits for a split. After a second, other ranges abort the parts that they have prepared. */
const SPLIT_WAIT_MS = 500;
/** How long a `wait` is held if nothing changes. */
export const WATCH_MS = 2500;
/** How long an `export` is held while the copy is running. */
const EXPORT_POLL_MS = 1000;

const SPLITTING = retry('the range is being split');

export interface RangeLeaderParts extends Omit<LeaderContext, 'batcher'> {
  readonly timestamps: Timestamps;
  /** Whether this node's replicas have reached its quota. */
  readonly isFull: () => boolean;
}

export type RangeFigures = Omit<GroupReport, 'group' | 'term' | 'voters' | 'lagging'>;

export class RangeLeader implements RangeObserver {
  readonly #context: LeaderContext;
  readonly #isFull: () => boolean;
  readonly #lockWaiters: Waiters<Lock>;
  readonly #watchers: Waiters<string>;
  readonly #splitWaiters: Waiters<'split'>;
  readonly #resolver: Resolver;
  readonly #sweeper: Sweeper;
  readonly #ascending: AscendingLoad;
  #load: LoadMeter;
  /** The size of the writes that have been submitted and not answered. */
  #pendingBytes = 0;
  #exporter: Exporter | undefined;

  constructor(parts: RangeLeaderParts) {
    const { env, leadership, timestamps, state } = parts;
    this.#context = { ...parts, batcher: new CommandBatcher(env.tasks, leadership, timestamps) };
    this.#isFull = parts.isFull;
    this.#lockWaiters = new Waiters(env.clock, LOCK_WAIT_MS);
    this.#watchers = new Waiters(env.clock, WATCH_MS);
    this.#splitWaiters = new Waiters(env.clock, SPLIT_WAIT_MS);
    this.#resolver = new Resolver(this.#context);
    this.#sweeper = new Sweeper(this.#context);
    this.#ascending = new AscendingLoad(this.#context);
    this.#load = new LoadMeter(env.clock);
    state.observer = this;
  }

  serve(request: RangeRequest): Reply | Promise<Reply> {
    switch (request.kind) {
      case 'read':
        for (const { start } of request.scans) this.#load.count(start);
        return serveRead(this.#context, this.#lockWaiters, request.at, request.scans);
      case 'propose':
        return request.command.kind === 'resolve' ? this.#resolve(request.command) : this.#propose(request.command);
      case 'wait':
        return this.#waitForChange(request.checks);
      case 'export':
        return this.#export(request.transfer);
    }
  }

  tick(): void {
    this.#context.batcher.flush();
    this.#lockWaiters.expire();
    this.#watchers.expire();
    this.#splitWaiters.expire();
    this.#resolver.tick();
    this.#sweeper.tick();
  }

  /** Takes the directory's horizon, and returns what the directory plans with. */
  sync(horizon: number): RangeFigures {
    const { state, settings } = this.#context;
    const { sizeBytes, keys } = state.versions.usage;
    const { medianKey, wantsHorizon } = this.#sweeper;
    this.#sweeper.offerHorizon(horizon);
    const operationsPerSecond = this.#load.perSecond();
    const splitKey = this.#ascending.splitKey() ?? (sizeBytes > settings.rangeBytesMax ? medianKey : undefined);
    let sampleKeys: readonly string[] = [];
    if (splitKey !== undefined) sampleKeys = [state.span.start, splitKey];
    else if (operationsPerSecond > settings.rangeOperationsMax) sampleKeys = this.#load.sortedSamples();
    return { sizeBytes, keys, locks: state.locks.size, operationsPerSecond, sampleKeys, wantsHorizon };
  }

  stop(): void {
    this.#context.state.observer = undefined;
    this.#context.batcher.flush();
    this.#lockWaiters.expireAll();
    this.#splitWaiters.expireAll();
    this.#watchers.expireAll();
  }

  // --- Changes of the state

  written(key: string, version: Version): void {
    this.#watchers.wake(key);
    this.#sweeper.written(key, version);
    this.#ascending.written(key, sizeOf(key, version));
    this.#exporter?.written(key, version);
  }

  unlocked(lock: Lock): void {
    this.#lockWaiters.wake(lock);
  }

  decided(decision: Decision): void {
    this.#resolver.announce(decision);
  }

  resized(): void {
    this.#load = new LoadMeter(this.#context.env.clock);
    this.#sweeper.resized();
    this.#ascending.resized();
    this.#splitWaiters.wake('split');
    this.#watchers.expireAll();
  }

  // --- Requests

  /**
   * In a busy range, a resolution that no request is waiting for shares the log entry of the next command. Another lock
   * shows that one is coming.
   */
  #resolve(command: Command): Promise<Reply> {
    const { batcher, state } = this.#context;
    const canWait = state.locks.size > 1 && this.#lockWaiters.isEmpty && this.#watchers.isEmpty;
    // Only `prepare` and `commit` can meet a lock.
    return (canWait ? batcher.submitLater(command) : batcher.submit(command)) as Promise<Reply>;
  }

  async #propose(command: Command): Promise<Reply> {
    const { batcher, state, leadership, settings } = this.#context;
    let sizeBytes = 0;
    if (command.kind === 'prepare' || command.kind === 'commit') {
      sizeBytes = sizeOfWrites(command.part.mutations);
      this.#load.count(anchorOf(command.part));
      if (this.#isFull() && storesValues(command.part)) {
        const advice = 'delete keys, add nodes, or keep the data on disk';
        return failed('no-space', `a node holds more than its quota of ${settings.quotaBytes} bytes: ${advice}`);
      }
      if (this.#mustAwaitSplit(command.part, sizeBytes) && !(await this.#splitWaiters.wait(['split'])))
        return SPLITTING;
      const delay = this.#exporter?.admit(command.part);
      if (delay !== undefined) await delay;
      // Applying the command would find the same, but only after its values had been written to the log.
      if (!command.part.mutations.every(({ start }) => containsKey(state.span, start))) return MOVED;
    }
    for (let waits = 0; ; waits++) {
      this.#pendingBytes += sizeBytes;
      const result = await batcher.submit(command);
      this.#pendingBytes -= sizeBytes;
      if (result.kind !== 'locked') return result;
      const { lock } = result;
      if (leadership.isOver) return NO_LEADER;
      // The command that releases the lock may be waiting for a batch.
      batcher.flush();
      if (waits === LOCK_WAITS_MAX || !mayWaitFor(command, lock)) return LOCKED;
      if (state.locks.of(lock.id) === lock && !(await this.#lockWaiters.wait([lock]))) return LOCKED;
    }
  }

  /** Whether a write of an ascending load would overfill the range, or be copied right after it is applied. */
  #mustAwaitSplit(part: Transaction, sizeBytes: number): boolean {
    if (!this.#ascending.isSplitImminent || !storesValues(part)) return false;
    const { state, settings } = this.#context;
    if (state.versions.usage.sizeBytes + this.#pendingBytes + sizeBytes > settings.rangeBytesMax) return true;
    const moving = this.#exporter?.transfer;
    return moving !== undefined && part.mutations.some(({ start }) => containsKey(moving, start));
  }

  async #waitForChange(checks: readonly Check[]): Promise<Reply> {
    const { state, batcher } = this.#context;
    if (!checks.every(({ key }) => containsKey(state.span, key))) return MOVED;
    batcher.flush();
    if (checks.every((check) => holds(state, check))) await this.#watchers.wait(checks.map(({ key }) => key));
    return OK;
  }

  async #export(transfer: Transfer): Promise<Reply> {
    const { leadership, spawn } = this.#context;
    if (this.#exporter === undefined) {
      this.#exporter = new Exporter(this.#context, transfer);
      spawn(
        this.#exporter.done.then(() => {
          this.#exporter = undefined;
        }),
      );
    }
    const exporter = this.#exporter;
    await leadership.pauses.sleep(EXPORT_POLL_MS, exporter.done);
    return exporter.transfer.id === transfer.id && exporter.isTransferred ? OK : retry('the keys are being copied');
  }
}

/**
 * Wait-die (Rosenkrantz et al., 1978): a transaction that may hold locks elsewhere waits only for a younger one, so no
 * cycle can form. A transaction within one range holds none, and may always wait.
 */
function mayWaitFor(command: Command, lock: Lock): boolean {
  if (command.kind === 'commit' && command.participants.length === 0) return true;
  return 'id' in command && isOlder(command.id, lock.id);
}

function storesValues({ mutations }: Transaction): boolean {
  return mutations.some(({ kind }) => kind !== 'delete');
}
