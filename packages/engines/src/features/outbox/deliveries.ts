import { Instant, OwnContext, reasonOf } from '@quorate/patterns/base';
import type { OutboxRelayInput } from '@quorate/patterns/transactions';
import type { NumberedMessage } from '../../ports/outbox-store.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { isCallbackFailure, isPermanent, requestedDelayMs } from '../../runtime/errors/classify.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import type { HandlerRun, Invoke } from '../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../runtime/handlers/work-hooks.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import type { Values } from '../../runtime/values/values.ts';
import type { Delivery } from './delivery.ts';
import type { RelayConfig } from './relay-config.ts';
import type { RelayWarnings } from './relay-warnings.ts';
import { splitBody } from './stored-body.ts';

const DELIVER = new Operation('outbox.deliver');

type Result = OutboxRelayInput<NumberedMessage> & { readonly kind: 'delivered' | 'failed' };

/** The message that a result is about, and what its delivery threw. */
export interface Attempted {
  readonly message: NumberedMessage;
  readonly attempt: number;
  readonly error?: unknown;
}

export function describeMessage(name: string, { message: { id, body }, attempt }: Attempted): StoredWork {
  return { kind: 'outbox', name, id, attempt, context: splitBody(body).context };
}

/** Calls the application's delivery function, with a timeout, and keeps track of the calls in flight. */
export class Deliveries<Tx, M> {
  readonly #config: RelayConfig<Tx, M>;
  readonly #warnings: RelayWarnings;
  readonly #onResult: (result: Result, attempted: Attempted) => void;
  readonly #inFlight = new Set<AbortController>();
  readonly #run: HandlerRun;
  #successes = 0;

  /** @param onResult Called a second time for a delivery that ends after its timeout. */
  constructor(
    config: RelayConfig<Tx, M>,
    warnings: RelayWarnings,
    onResult: (result: Result, attempted: Attempted) => void,
  ) {
    this.#config = config;
    this.#warnings = warnings;
    this.#onResult = onResult;
    this.#run = { feature: 'outbox', name: config.name, isAtLeastOnce: true, asyncContext: new OwnContext() };
  }

  /** Deliveries that have timed out are not counted. */
  get inFlight(): number {
    return this.#inFlight.size;
  }

  /** Resolves with whether the message was delivered. `mayStart` is checked after any wait for the event loop. */
  attempt(message: NumberedMessage, attempt: number, mayStart: () => boolean): Promise<boolean> {
    return this.#config.context.handlers.run(this.#run, (invoke) =>
      mayStart() ? this.#attempt(message, attempt, invoke) : Promise.resolve(false),
    );
  }

  /** Reports a permanent failure on behalf of earlier relays, which crashed before they could count it. */
  failWithoutAttempt(message: NumberedMessage, attempt: number, why: string): void {
    const { context, name } = this.#config;
    const { id, key, position } = message;
    if (DELIVER.isObserved) DELIVER.begin({ engine: context.backend.name, name, id, key, attempt })(new Error(why));
    this.#onResult({ kind: 'failed', position, isPoison: true, why, attempt }, { message, attempt });
  }

  abortAll(reason: unknown): void {
    for (const controller of this.#inFlight) controller.abort(reason);
  }

  async #attempt(message: NumberedMessage, attempt: number, invoke: Invoke): Promise<boolean> {
    const { context, sendMs } = this.#config;
    const { id, key, position } = message;
    const { body } = splitBody(message.body);
    const controller = new AbortController();
    const successesBefore = this.#successes;
    this.#inFlight.add(controller);
    const timer = context.env.timers.at(Instant.add(context.env.clock.monotonic(), sendMs), () => {
      controller.abort(new EngineError('timed-out', `message ${id} was not delivered within ${sendMs} ms`));
      const mayHaveQueued = this.#successes > successesBefore && this.inFlight > 1;
      this.#warnings.timedOut(id, sendMs, mayHaveQueued ? this.inFlight : undefined);
      // The function may never settle, so its slot is freed now.
      this.#inFlight.delete(controller);
      this.#onResult(
        { kind: 'failed', position, isPoison: false, why: 'the delivery timed out', attempt },
        { message, attempt },
      );
    });
    let result: Result = { kind: 'delivered', position };
    let thrown: unknown;
    try {
      await this.#call(
        { id, key, body: bodyOf(context.values, body) as M, position, attempt, signal: controller.signal },
        message,
        invoke,
      );
      this.#successes += 1;
    } catch (error) {
      thrown = error;
      const retryAfterMs = requestedDelayMs(error);
      result = { kind: 'failed', position, isPoison: isPermanent(error), why: reasonOf(error), attempt, retryAfterMs };
    }
    timer[Symbol.dispose]();
    this.#inFlight.delete(controller);
    this.#onResult(result, { message, attempt, error: thrown });
    return result.kind === 'delivered';
  }

  async #call(delivery: Delivery<M>, message: NumberedMessage, invoke: Invoke): Promise<void> {
    const { context, name, deliver } = this.#config;
    const { id, key, attempt, signal } = delivery;
    const call = (): Promise<unknown> =>
      invoke(
        () => describeMessage(name, { message, attempt }),
        async () => awaitOutcome(context.env, 'the delivery', await deliver(delivery)),
      );
    let result: Promise<unknown> | undefined;
    if (DELIVER.isObserved) {
      const traced = (): Promise<unknown> => {
        result = call();
        // Observers see an aborted delivery as failed, even if the function never settles.
        return orAborted(result, signal);
      };
      DELIVER.trace({ engine: context.backend.name, name, id, key, attempt }, traced).catch(() => {});
    }
    await (result ?? call());
  }
}

/** A body that a manual edit has corrupted fails permanently. */
function bodyOf(values: Values, text: string): unknown {
  try {
    return values.decode(text);
  } catch (error) {
    if (isCallbackFailure(error)) throw error;
    throw invalid('the message body is not valid JSON: fix the row, then call redrive()');
  }
}
