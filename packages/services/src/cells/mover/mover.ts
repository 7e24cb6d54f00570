/**
 * One call that moves tenants. It takes the lock of the set of cells, finishes what an earlier mover has left, and then
 * runs its plan. If it loses the control plane, it starts over, because giving up could leave a tenant paused.
 */
import { EngineError, type LockHandle } from '@quorate/engines';
import {
  checkFunction,
  guardedListener,
  Lock,
  messageOf,
  randomId,
  sleepUnlessAborted,
} from '@quorate/engines/internal';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { CellTable, keyOf, type MigrationSnapshot } from '@quorate/patterns/cells';
import { cellNamed, type Layout } from '../control/layout.ts';
import type { AnyCoordinator, LayoutStore } from '../control/layout-store.ts';
import type { PlannedMove } from '../control/plans.ts';
import { RETRY_MS } from './active-move.ts';
import { MigrationDriver } from './migration-driver.ts';
import type { MoveOptions, MoverSettings } from './options.ts';
import { CellMoveError, type CellMoveResult, type MoveFailure, type MoveProgress, subjectOf } from './results.ts';

type Plan = (layout: Layout) => readonly PlannedMove[];

const TTL_MS = 5000;
const RECONNECT_MS = 250;

const EXPLANATIONS: Readonly<Record<MoveFailure, string>> = {
  cancelled: 'it was cancelled',
  'verification-failed': 'the copy failed verification',
  'pause-exceeded': 'the pause reached pauseMaxMs',
  'step-failed': 'a step kept failing',
  interrupted: 'an earlier mover was interrupted',
};

export class Mover {
  readonly #shared: AnyCoordinator;
  readonly #store: LayoutStore;
  readonly #settings: MoverSettings;
  readonly #options: MoveOptions;
  readonly #onProgress: (progress: MoveProgress) => void;
  readonly #cancel = new AbortController();
  readonly #results = new Map<number, CellMoveResult>();
  /** The moves with greater numbers were started after this call first held the lock. */
  #lastEarlierMove: number | undefined;
  /** When the control plane last accepted a write of this mover, or last failed after that. */
  #contact: { readonly isLost: boolean; readonly at: number } | undefined;

  constructor(shared: AnyCoordinator, store: LayoutStore, settings: MoverSettings, options: MoveOptions) {
    if (options.onProgress !== undefined) checkFunction('onProgress', options.onProgress);
    this.#shared = shared;
    this.#store = store;
    this.#settings = settings;
    this.#options = options;
    this.#onProgress = guardedListener(shared.context.warnings, 'onProgress', options.onProgress?.bind(options));
  }

  async run(plan: Plan): Promise<readonly CellMoveResult[]> {
    const signals = [this.#options.signal, this.#shared.context.shutdown.closing];
    const cancel = { handleEvent: () => this.#cancel.abort() };
    for (const signal of signals) onAbort(signal, cancel);
    if (signals.some((signal) => signal?.aborted)) cancel.handleEvent();
    try {
      return this.#conclude(await this.#runUntilDone(plan));
    } finally {
      for (const signal of signals) offAbort(signal, cancel);
    }
  }

  /** Returns whether every planned move was started. */
  async #runUntilDone(plan: Plan): Promise<boolean> {
    const { env } = this.#shared.context;
    for (;;) {
      try {
        await using held = await this.#acquire();
        return held !== undefined && (await this.#runUnder(held, plan));
      } catch (error) {
        const isTransient = error instanceof EngineError && (error.retryable || error.code === 'lease-lost');
        if (!isTransient || this.#contact === undefined) throw error;
        const now = env.clock.monotonic();
        if (!this.#contact.isLost) this.#contact = { isLost: true, at: now };
        if (now - this.#contact.at >= RETRY_MS) {
          const message = `the control plane is unreachable, so resume the moves when it is back: ${error.message}`;
          throw this.#error(message, 'unfinished', 'step-failed', error);
        }
        this.#report({ kind: 'waiting', error });
        await sleepUnlessAborted(env, RECONNECT_MS);
      }
    }
  }

  /** Returns undefined if the call is cancelled before it has changed anything. */
  async #acquire(): Promise<LockHandle<unknown> | undefined> {
    const ttlMs = this.#settings.ttlMs ?? Math.max(TTL_MS, this.#shared.guarantees.ttlMinMs);
    const lock = new Lock(this.#shared.context, this.#store.key, { ttlMs }, { reportsLoss: true });
    // A mover that has started needs the lock even when it is cancelled, to roll back.
    if (this.#contact !== undefined) return lock.acquire();
    const { signal } = this.#cancel;
    try {
      const held = await lock.tryAcquire({ signal });
      if (held === undefined) this.#report({ kind: 'waiting' });
      return held ?? (await lock.acquire({ signal }));
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  }

  async #runUnder(held: LockHandle<unknown>, plan: Plan): Promise<boolean> {
    const { env } = this.#shared.context;
    const mover = randomId(env);
    let layout = await this.#store.update((stored) => ({ ...stored, mover }), held);
    this.#contact = { isLost: false, at: env.clock.monotonic() };
    this.#lastEarlierMove ??= layout.migration.lastMove;
    // A mover without the right stores or hooks must not touch another mover's moves.
    for (const { unit, from, to } of layout.migration.moves) this.#checkEquipped(unit, from, to);
    const lost = new AbortController();
    // While the coordinator closes, the lock stays held, and the mover uses that time to roll back.
    onAbort(held.signal, {
      handleEvent: () => held.signal.reason?.code === 'closed' || lost.abort(held.signal.reason),
    });
    const save = async (migration: MigrationSnapshot): Promise<void> => {
      layout = await this.#store.update((stored) => {
        if (stored.mover !== mover) throw new EngineError('lease-lost', 'another mover has taken over');
        for (const { to } of migration.moves) cellNamed(stored, to);
        return { ...stored, migration };
      }, held);
    };
    const report = (progress: MoveProgress): void => this.#report(progress);
    const context = { env, settings: this.#settings, cancelled: this.#cancel.signal, lost: lost.signal, save, report };
    const driver = new MigrationDriver(context, layout.migration);
    await driver.run([]);
    // After a reconnect, a move of this call that has failed must not be planned again.
    if (this.#failures().length > 0) return false;
    const planned = plan(layout);
    const table = CellTable.restore(layout.migration.table);
    for (const { unit, to } of planned) this.#checkEquipped(unit, table.homeOfUnit(unit).cell, to);
    if (planned.length > 0) this.#report({ kind: 'planned', moves: planned.length });
    return (await driver.run(planned)).length === 0;
  }

  #checkEquipped(unit: string, from: string, to: string): void {
    this.#settings.hooks(keyOf(unit) === undefined ? 'buckets' : 'tenants');
    this.#settings.storeOf(from);
    this.#settings.storeOf(to);
  }

  #report(progress: MoveProgress): void {
    if (progress.kind === 'ended') this.#results.set(progress.result.id, progress.result);
    this.#onProgress(progress);
  }

  /** The moves of this call that did not succeed. */
  #failures(): CellMoveResult[] {
    return [...this.#results.values()].filter(({ id, outcome }) => outcome !== 'moved' && id > this.#lastEarlierMove!);
  }

  #conclude(isComplete: boolean): readonly CellMoveResult[] {
    const results = [...this.#results.values()];
    const failed = results.find(({ outcome }) => outcome === 'unfinished') ?? this.#failures()[0];
    if (failed === undefined) {
      if (isComplete) return results;
      if (this.#cancel.signal.aborted)
        throw this.#error('cancelled before all moves had started', 'rolled-back', 'cancelled');
      throw this.#error('an unfinished move blocks this one: resume it first', 'unfinished', 'interrupted');
    }
    const { from, to, outcome, reason = 'interrupted', error } = failed;
    const ending = outcome === 'unfinished' ? 'is unfinished and must be resumed' : 'was rolled back';
    const detail = error === undefined ? '' : `: ${messageOf(error)}`;
    const message = `the move of ${subjectOf(failed)} from ${from} to ${to} ${ending}, because ${EXPLANATIONS[reason]}${detail}`;
    throw this.#error(message, outcome === 'unfinished' ? outcome : 'rolled-back', reason, error);
  }

  #error(message: string, code: CellMoveError['code'], reason: MoveFailure, cause?: unknown): CellMoveError {
    return new CellMoveError(message, { code, reason, results: [...this.#results.values()], cause });
  }
}
