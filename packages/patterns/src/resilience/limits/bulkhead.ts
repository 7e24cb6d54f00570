/**
 * A bulkhead limits concurrent calls, so that one slow dependency cannot exhaust the process's resources (Nygard,
 * "Release It!", 2007, chapter 5). Excess calls wait in a bounded FIFO queue. When the queue is full, they fail with
 * `bulkhead-full`.
 *
 * Place it inside a `Timeout` so that queueing time counts, or preferably between two. A call holds its permit until
 * the operation ends, even if the caller has cancelled, because the operation still uses resources.
 */
import { assert } from '../../base/index.ts';
import { expectAtLeast } from '../../base/numbers.ts';
import type { Policy, Sink, Stage } from '../call.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { ResilienceError } from '../resilience-error.ts';
import { Gate } from './gate.ts';
import { PermitCall } from './permit-call.ts';

export interface BulkheadOptions extends PolicyOptions {
  /** Maximum number of concurrent calls. */
  readonly concurrentMax: number;
  /** Maximum number of queued calls. Default 0. */
  readonly waitersMax?: number;
}

/** A policy that limits concurrent calls, with an optional bounded queue. */
export class Bulkhead implements Policy {
  readonly endsWithAttempts = true;
  readonly #gate: Gate;
  readonly #name: string;
  readonly #events: EventChannel | undefined;

  constructor(options: BulkheadOptions) {
    const { concurrentMax, waitersMax = 0 } = options;
    assert(
      concurrentMax >= 1 && Math.floor(concurrentMax) === concurrentMax,
      `concurrentMax must be a whole number >= 1, not ${concurrentMax}`,
    );
    expectAtLeast('waitersMax', waitersMax, 0);
    this.#gate = new Gate(concurrentMax, waitersMax);
    this.#name = options.name ?? 'bulkhead';
    this.#events = options.events;
  }

  get running(): number {
    return this.#gate.running;
  }

  get waiting(): number {
    return this.#gate.waiting;
  }

  bind(next: Stage): Stage {
    const gate = this.#gate;
    return {
      start: (call, sink) => {
        if (call.isCancelled) return sink.fail(call.reason);
        if (!new PermitCall(call, sink, next, gate).ask()) this.#refuse(sink);
      },
    };
  }

  #refuse(sink: Sink): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'refused', policy: this.#name, code: 'bulkhead-full' });
    const { running, waiting } = this.#gate;
    sink.fail(
      ResilienceError.of('bulkhead-full', `${this.#name}: full, with ${running} calls running and ${waiting} queued`),
    );
  }
}
