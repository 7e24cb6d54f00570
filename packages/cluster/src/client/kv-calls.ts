import { Kv } from '../kv/kv.ts';
import { Operation } from '../protocol/operations.ts';
import { RangeAdministration } from '../ranges/client/range-administration.ts';
import type { SendToRanges } from '../ranges/client/range-caller.ts';
import { RangeStore } from '../ranges/client/range-store.ts';
import { clientRequestCodec, replyCodec } from '../ranges/protocol/messages.ts';
import type { Requester } from './calls/requester.ts';

/** Connects a client to the transactional key-value store. Nothing is sent until the store is used. */
export class KvCalls {
  readonly #requester: Requester;
  readonly #closed: AbortController = new AbortController();
  #store: RangeStore | undefined;
  #kv: Kv | undefined;
  #ranges: RangeAdministration | undefined;

  constructor(requester: Requester) {
    this.#requester = requester;
  }

  /** All callers share one `Kv`, because it queues the transactions that would conflict with each other. */
  get kv(): Kv {
    const { env, timeoutMs } = this.#requester.options;
    this.#store ??= new RangeStore(env, this.#send, timeoutMs, this.#closed.signal);
    if (this.#kv?.isClosed !== false) this.#kv = new Kv(this.#store, env, { signal: this.#closed.signal });
    return this.#kv;
  }

  get ranges(): RangeAdministration {
    const { env, timeoutMs } = this.#requester.options;
    this.#ranges ??= new RangeAdministration(env, this.#send, timeoutMs);
    return this.#ranges;
  }

  close(): void {
    this.#closed.abort();
  }

  readonly #send: SendToRanges = (request, { signal, timeoutMs }) => {
    const options = { signal, timeoutMs, retryPolicy: request.kind === 'commit' ? 'never' : 'harmless' } as const;
    return this.#requester.ask(request.kind, Operation.kv, replyCodec.read, options, (writer) =>
      clientRequestCodec.write(writer, request),
    );
  };
}
