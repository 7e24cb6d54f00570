import type { Kv } from '@quorate/cluster/kv';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** The coordinator's key-value API. The backend creates it, so that other backends do not load its code. */
export class SharedKv<Tx> {
  readonly #context: Context<Tx>;
  #kv: Kv | undefined;

  constructor(context: Context<Tx>) {
    this.#context = context;
  }

  get(): Kv {
    const { backend, env, shutdown } = this.#context;
    if (backend.kv === undefined)
      throw new EngineError(
        'unsupported',
        `${backend.name} does not support kv(): use postgres(), sqlite(), quorate() or memory()`,
      );
    // Callers share one instance, because it batches their reads and queues their conflicting transactions.
    if (this.#kv === undefined || this.#kv.isClosed) this.#kv = backend.kv({ env, signal: shutdown.closed });
    return this.#kv;
  }
}
