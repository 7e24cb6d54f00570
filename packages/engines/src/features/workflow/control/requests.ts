/** The caller's side of a request: it sends a signal, and waits for the reply or for the end of the run. */

import { heapSizeOf } from '@quorate/patterns/resilience';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { EngineError, isEngineError, shown } from '../../../runtime/errors/engine-error.ts';
import { errorFromDetails } from '../../../runtime/errors/error-details.ts';
import { comparesContent } from '../../../runtime/identity.ts';
import { Operation } from '../../../runtime/tracing/operation.ts';
import { checkFrom, checkSignal } from '../../../runtime/validation/arguments.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import { ReadPacer } from '../../queue/announcements.ts';
import type { QueueResultOptions } from '../../queue/options.ts';
import type { WorkflowRequestOptions } from '../definition/options.ts';
import { checkRepeatedSignal } from '../storage/first-signals.ts';
import { fieldsIn, jobIdOf, type Signal } from '../storage/format/run.ts';
import { Replies, type Reply, replyAddressOf } from '../storage/replies.ts';
import type { RunStore } from '../storage/run-store.ts';

const REQUEST = new Operation('workflow.request');

/**
 * The longest time that a waiting caller delays its next read after the store has announced a reply. Callers can share
 * a read only if they wake at about the same time, so this limit is low.
 */
const GAP_MAX_MS = 10;
const SKIPPING_FRACTION = 0.01;
/**
 * How long a caller waits for a reply before it also watches for the run's end. Watching costs extra reads, and most
 * replies arrive within this time.
 */
const WATCH_AFTER_MS = 50;

/** What a request needs of its workflow. */
export interface RequestTarget {
  readonly store: RunStore;
  readonly reading: Reading;
  deliver(signal: Signal): Promise<unknown>;
  /** Waits for the end of the run. */
  result(options: QueueResultOptions): Promise<unknown>;
}

/** Where the reply to a request goes, and the reply if there is one already. */
interface Address {
  readonly replyTo: string;
  readonly reply?: Reply | undefined;
}

export class Request {
  readonly #target: RequestTarget;
  readonly #id: string;
  readonly #jobId: string;
  readonly #name: string;
  readonly #options: WorkflowRequestOptions;
  readonly #waitMaxMs: number;
  readonly #replies: Replies;

  constructor(target: RequestTarget, id: string, name: string, options: WorkflowRequestOptions) {
    this.#target = target;
    this.#id = id;
    this.#jobId = jobIdOf(target.store.workflow, id);
    this.#name = name;
    this.#options = options;
    this.#waitMaxMs = checkFrom('waitMaxMs', options.waitMaxMs ?? 60_000, 0);
    this.#replies = target.store.context.state(Replies);
    checkSignal(options.signal)?.throwIfAborted();
  }

  /** Sends the request to the run, waits for the reply, and returns the reply's value. */
  make(signal: Signal): Promise<unknown> {
    const { context, workflow: name } = this.#target.store;
    const make = async (): Promise<unknown> =>
      this.#replyAt(context.pendingCalls.run(heapSizeOf(signal.value), () => this.#send(signal)));
    if (!REQUEST.isObserved) return make();
    return REQUEST.trace({ engine: context.backend.name, name, id: this.#id, request: this.#name }, make);
  }

  get #isSkipping(): boolean {
    return this.#target.store.context.sandbox?.isSkipping === true;
  }

  get #description(): string {
    return `the request ${shown(this.#name)} to run ${this.#id} of workflow ${this.#target.store.workflow}`;
  }

  async #send(signal: Signal): Promise<Address> {
    const address: Address =
      this.#options.dedupeKey === undefined ? { replyTo: signal.id } : await this.#findEarlier(signal);
    if (address.reply === undefined) await this.#target.deliver({ ...signal, replyTo: address.replyTo });
    return address;
  }

  /** Waits for the reply. It does not take the signal, whose value would then stay in memory during the wait. */
  async #replyAt(sent: Promise<Address>): Promise<unknown> {
    const { replyTo, reply } = await sent;
    return this.#valueOf(reply ?? (await this.#wait(replyTo)));
  }

  /**
   * Looks up an earlier request with the same `dedupeKey`, and returns the reply address with any reply. Rejects if the
   * earlier request had a different value.
   */
  async #findEarlier(signal: Signal): Promise<Address> {
    const { store } = this.#target;
    const [{ replyTo, reply: found }, first] = await Promise.all([
      this.#readAddress(signal),
      store.send(() => store.firstSignals.find(this.#jobId, signal)),
    ]);
    // `isBeforeRestart` means that the run received the earlier request and has restarted since. The run may have
    // replied between the read in `#readAddress` and the restart, so read the reply again. A reply that is still
    // missing will never come, because a run does not reply to a request from before its restart.
    const reply = found ?? (first?.isBeforeRestart ? await store.send(() => this.#read(replyTo)) : undefined);
    if (comparesContent(this.#options)) {
      // Prefer the fingerprint in the reply, because a run forgets its oldest dedupe keys before their replies expire.
      const fingerprint = typeof reply?.fingerprint === 'string' ? reply.fingerprint : first?.fingerprint();
      checkRepeatedSignal(store.workflow, this.#id, signal, fingerprint);
    }
    return { replyTo, reply: reply ?? (first?.isBeforeRestart ? { kind: 'unanswered' } : undefined) };
  }

  async #readAddress(signal: Signal): Promise<Address> {
    const { store } = this.#target;
    const payload = await store.send(() => store.payload(this.#jobId));
    const data = fieldsIn(payload);
    const replyTo = replyAddressOf(data.token, signal);
    return { replyTo, reply: payload === undefined ? undefined : await store.send(() => this.#read(replyTo)) };
  }

  async #wait(replyTo: string): Promise<Reply> {
    const { context, replyHints } = this.#target.store;
    const { signal } = this.#options;
    const done = new AbortController();
    using pacer = new ReadPacer(context, replyHints, {
      signal,
      gapMaxMs: GAP_MAX_MS,
      skippingFraction: SKIPPING_FRACTION,
    });
    let isWatching = false;
    let end: unknown;
    using _ = this.#replies.listen(this.#jobId, replyTo, () => pacer.wake());
    try {
      for (;;) {
        // `end` is set once the run has ended or the wait has timed out. The run may reply and end while a read is in
        // flight. So give up only if `end` was set before the read began, and that read finds no reply.
        const endBefore = end;
        const reply = await this.#read(replyTo).catch((error: unknown) => {
          if (!isTransient(error) || endBefore !== undefined) throw error;
          return 'unknown' as const;
        });
        if (reply !== undefined && reply !== 'unknown') return reply;
        if (endBefore !== undefined) throw endBefore;
        const { waitedMs } = pacer;
        const watchInMs = Math.min(WATCH_AFTER_MS, this.#waitMaxMs) - waitedMs;
        if (!isWatching && watchInMs <= 0) {
          isWatching = true;
          void this.#end(Math.max(0, this.#waitMaxMs - waitedMs), done.signal).then((error) => {
            end = error;
            pacer.wake();
          });
        }
        await pacer.pause(reply !== 'unknown', isWatching ? undefined : watchInMs);
        signal?.throwIfAborted();
        context.shutdown.closing.throwIfAborted();
      }
    } finally {
      done.abort();
    }
  }

  /**
   * Waits until the run has finished or is stuck, or `waitMaxMs` has passed. Resolves with an error that says which of
   * these happened. `#wait` throws that error if the request still has no reply.
   */
  async #end(waitMaxMs: number, signal: AbortSignal): Promise<unknown> {
    const isPatient = this.#isSkipping && this.#options.waitMaxMs === undefined;
    const cause: unknown = await this.#target.result(isPatient ? { signal } : { waitMaxMs, signal }).then(
      () => undefined,
      (error: unknown) => error,
    );
    if (cause !== undefined && !isEngineError(cause)) return cause;
    if (cause?.code === 'timed-out') {
      const message = `${this.#description} has no reply after ${this.#waitMaxMs} ms, and stays with the run: raise waitMaxMs, or repeat it with a dedupeKey`;
      return new EngineError('timed-out', message, { outcome: 'applied' });
    }
    const reason = cause?.reason === 'run-stuck' ? 'run-stuck' : 'run-finished';
    if (cause !== undefined && !cause.reason?.startsWith('run-') && cause.reason !== 'not-found') return cause;
    const message = `${this.#description} has no reply, because ${cause?.message ?? 'the run has completed'}`;
    return new EngineError('refused', message, { reason, outcome: 'applied', cause: cause?.cause });
  }

  async #read(replyTo: string): Promise<Reply | undefined> {
    const { store } = this.#target;
    const found = await store.request(() => this.#replies.get(this.#jobId, replyTo, this.#target.reading));
    // Without a `dedupeKey`, the reply is never read again, so delete it. If the deletion fails, the reply expires.
    if (found !== undefined && this.#options.dedupeKey === undefined) store.call(found.remove).catch(() => {});
    return found?.reply;
  }

  #valueOf(reply: Reply): unknown {
    if (reply.kind === 'done') return reply.value;
    if (reply.kind === 'unanswered') {
      const message = `${this.#description} was received before the run restarted, and has no reply`;
      throw new EngineError('refused', message, { reason: 'request-unanswered', outcome: 'applied' });
    }
    const message = `${this.#description} was rejected: ${reply.error.message}`;
    const cause = errorFromDetails(reply.error);
    throw new EngineError('refused', message, { reason: 'request-rejected', outcome: 'applied', cause });
  }
}
