/**
 * One instance, the recovery leader, resumes abandoned sagas and deletes expired results. Where the wait loop can watch
 * for unfinished sagas, there is a leader only while it has something to do, so that idle instances renew no lease.
 */
import type { DueAnswer } from '../../ports/due-work.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { Election } from '../lock/election.ts';
import { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { sweepDelayMs, sweepExpired } from './retention.ts';
import type { SagaDefinition } from './saga-definition.ts';
import type { SagaSlots } from './slots.ts';

export const hasRecords = ({ records }: DueAnswer): boolean => records?.length !== 0;

export class SagaRecovery<Tx, I, R> {
  readonly #definition: SagaDefinition<Tx, I, R>;
  readonly #slots: SagaSlots<Tx, I, R>;
  readonly #pollMs: number;
  /** When the next sweep is due. Infinite while one is running. */
  #sweepAt: number;
  /** Aborted when the running sweep ends. */
  #swept: AbortController | undefined;

  constructor(definition: SagaDefinition<Tx, I, R>, slots: SagaSlots<Tx, I, R>, pollMs: number) {
    this.#definition = definition;
    this.#slots = slots;
    this.#pollMs = pollMs;
    this.#sweepAt = this.#now + sweepDelayMs(definition, 'first');
  }

  /** Runs until `signal` aborts or the coordinator closes. */
  async run(signal: AbortSignal | undefined): Promise<void> {
    const { context, recoveryLock, lockOptions } = this.#definition;
    const election = new Election(new Lock(context, recoveryLock, lockOptions, { isStandby: true }), context.env);
    const signals = [signal, context.shutdown.draining, context.shutdown.closing];
    while ((await election.run((lease) => this.#lead(lease), { signal })) === 'idle') {
      await this.#waitForWork(signals);
      if (signals.some((each) => each?.aborted)) return;
    }
  }

  get #now(): number {
    return this.#definition.context.env.clock.monotonic();
  }

  async #lead(lease: LockHandle<Tx>): Promise<'idle' | 'stopped'> {
    const { waitLoop } = this.#definition.context;
    while (!lease.signal.aborted) {
      if (this.#now >= this.#sweepAt) void this.#sweep(lease);
      const mayHaveSagas = await this.#slots
        .takeOverAbandoned()
        .catch((error: unknown) => isTransient(error) || Promise.reject(error));
      if (!mayHaveSagas && waitLoop.isShared && this.#sweepAt < Infinity) return 'idle';
      await this.#waitForWork([lease.signal, this.#swept?.signal]);
    }
    return 'stopped';
  }

  #waitForWork(signals: readonly (AbortSignal | undefined)[]): Promise<unknown> {
    const { context, keys } = this.#definition;
    const query = { kind: 'records', prefix: keys.openPrefix, limit: 1 } as const;
    return context.waitLoop.wait(query, {
      pollMs: this.#pollMs,
      maxMs: this.#sweepAt - this.#now,
      isDue: hasRecords,
      signals,
    });
  }

  async #sweep(lease: LockHandle<Tx>): Promise<void> {
    this.#sweepAt = Infinity;
    this.#swept = new AbortController();
    await sweepExpired(this.#definition, lease);
    this.#sweepAt = this.#now + sweepDelayMs(this.#definition, lease.signal.aborted ? 'first' : 'next');
    this.#swept.abort(null);
    this.#swept = undefined;
  }
}
