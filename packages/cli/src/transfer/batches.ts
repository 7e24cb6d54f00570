import type { DataChange } from '@quorate/engines/etcd';
import { isRetryableEngineError, withRetries } from './retry.ts';
import type { Side } from './side.ts';
import { TransferError } from './transfer-error.ts';

/** By default, etcd accepts 128 operations and 1.5 MiB per request. */
const CHANGES_MAX = 128;
const BYTES_MAX = 1024 * 1024;
/** Maximum number of requests in flight, which is enough to keep a cluster busy. */
const REQUESTS_MAX = 8;

export interface BatchParts {
  readonly target: Side;
  readonly signal: AbortSignal;
  /** Called when a write got no response. It may still be applied, even after later writes. */
  readonly onUnknown: () => void;
}

/** Writes changes to distinct keys in concurrent batches, in no particular order. Each batch becomes one revision. */
export class Batches {
  readonly #parts: BatchParts;
  readonly #isTransient: (error: unknown) => boolean;
  readonly #open = new Set<Promise<void>>();
  #changes: DataChange[] = [];
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(parts: BatchParts, isTransient: (error: unknown) => boolean = isRetryableEngineError) {
    this.#parts = parts;
    this.#isTransient = isTransient;
  }

  async add(change: DataChange): Promise<void> {
    const bytes = change.key.length + (change.kind === 'put' ? change.value.length : 0);
    if (this.#changes.length === CHANGES_MAX || this.#bytes + bytes > BYTES_MAX) await this.#send();
    this.#changes.push(change);
    this.#bytes += bytes;
  }

  /** Resolves when all changes are written. Rejects with the first failure. */
  async finish(): Promise<void> {
    await this.#send();
    await Promise.all(this.#open);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #send(): Promise<void> {
    if (this.#open.size >= REQUESTS_MAX) await Promise.race(this.#open);
    if (this.#failure !== undefined) throw this.#failure.error;
    const changes = this.#changes;
    this.#changes = [];
    this.#bytes = 0;
    if (changes.length === 0) return;
    const { target, signal, onUnknown } = this.#parts;
    const write = (): Promise<void> =>
      target.write(changes, false).catch((error: unknown) => {
        if (Object(error).outcome === 'unknown') onUnknown();
        throw error;
      });
    const request: Promise<void> = withRetries(signal, write, this.#isTransient)
      .catch((error: unknown) => {
        this.#failure ??= { error: explained(error, changes) };
      })
      .finally(() => this.#open.delete(request));
    this.#open.add(request);
  }
}

/** Adds the key to etcd's "too large" error. An oversized value is always alone in its batch. */
function explained(error: unknown, changes: readonly DataChange[]): unknown {
  const [change] = changes;
  if (change?.kind !== 'put' || changes.length > 1 || !/too large|larger than max/.test(String(error))) return error;
  const { key, value } = change;
  const advice = 'raise its limit (--max-request-bytes in etcd), or delete the key and resume with --continue';
  return new TransferError(
    `the key ${Buffer.from(key)} has ${value.length} bytes, which exceeds the target's request size limit: ${advice}`,
    { cause: error },
  );
}
