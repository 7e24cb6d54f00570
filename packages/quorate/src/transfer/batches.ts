import type { DataChange } from '@quorate/engines/etcd';
import { isUnanswered, patiently } from './retry.ts';
import type { Side } from './side.ts';
import { TransferError } from './transfer-error.ts';

/** etcd takes 128 operations and 1.5 MiB in one request, unless it is told otherwise. */
const CHANGES_MAX = 128;
const BYTES_MAX = 1024 * 1024;
/** Requests under way at once: enough to keep a cluster busy. */
const REQUESTS_MAX = 8;

export interface BatchParts {
  readonly target: Side;
  readonly signal: AbortSignal;
  /** A write has had no answer: it may still be applied, after later ones. */
  readonly onUnknown: () => void;
}

/** Writes changes of different keys, many at a time, in no particular order. What fits into one request becomes one revision. */
export class Batches {
  readonly #parts: BatchParts;
  readonly #isPassing: (error: unknown) => boolean;
  readonly #open = new Set<Promise<void>>();
  #changes: DataChange[] = [];
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(parts: BatchParts, isPassing: (error: unknown) => boolean = isUnanswered) {
    this.#parts = parts;
    this.#isPassing = isPassing;
  }

  async add(change: DataChange): Promise<void> {
    const bytes = change.key.length + (change.kind === 'put' ? change.value.length : 0);
    if (this.#changes.length === CHANGES_MAX || this.#bytes + bytes > BYTES_MAX) await this.#send();
    this.#changes.push(change);
    this.#bytes += bytes;
  }

  /** Resolves when everything is there; rejects with the first failure. */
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
    const request: Promise<void> = patiently(signal, write, this.#isPassing)
      .catch((error: unknown) => {
        this.#failure ??= { error: explained(error, changes) };
      })
      .finally(() => this.#open.delete(request));
    this.#open.add(request);
  }
}

/** A value that is too large is in a request of its own. */
function explained(error: unknown, changes: readonly DataChange[]): unknown {
  const [change] = changes;
  if (change?.kind !== 'put' || changes.length > 1 || !/too large|larger than max/.test(String(error))) return error;
  const { key, value } = change;
  const advice = 'raise its limit (of etcd: --max-request-bytes), or delete the key and go on with --continue';
  return new TransferError(
    `the key ${Buffer.from(key)} has ${value.length} bytes, more than the target takes in a request: ${advice}`,
    { cause: error },
  );
}
