import type { Clock } from '@quorate/env';
import { shownValue } from '@quorate/patterns/base';
import { encodeKey, type KvKey } from './encoding/keys.ts';
import { isU64, type KvU64 } from './encoding/u64.ts';
import { denoOptions, invalid } from './errors.ts';
import { deleteMutation, numericMutation, SET_OPTIONS, setMutation } from './mutations.ts';
import type { KvCallOptions, KvCheck, KvCommitResult, KvMutation, KvWrite } from './store.ts';
import type { KvCommitted, KvSetOptions } from './types.ts';

/** A condition of an atomic operation. An entry returned by `get` is one. */
export interface KvAtomicCheck {
  /** The key to check. */
  readonly key: KvKey;
  /** The versionstamp that the key must have, or null if it must not exist. */
  readonly versionstamp: string | null;
}

/** A change for `mutate`. */
export type KvAtomicMutation = { readonly key: KvKey } & (
  | { readonly type: 'set'; readonly value: unknown; readonly expireIn?: number | undefined }
  | { readonly type: 'delete' }
  | { readonly type: 'sum' | 'min' | 'max'; readonly value: KvU64 }
);

type Commit = (write: KvWrite, options: KvCallOptions | undefined) => Promise<KvCommitResult>;

const VERSIONSTAMP = /^[0-9a-f]{20}$/i;

/** Collects checks and mutations. `commit` applies all mutations in order if all checks hold, and otherwise none. */
export class KvAtomicOperation {
  readonly #clock: Clock;
  readonly #commit: Commit;
  readonly #checks: KvCheck[] = [];
  readonly #mutations: KvMutation[] = [];

  /** @internal */
  constructor(clock: Clock, commit: Commit) {
    this.#clock = clock;
    this.#commit = commit;
  }

  /** Requires keys to have the given versionstamps. */
  check(...checks: readonly KvAtomicCheck[]): this {
    for (const check of checks) {
      // Deno reads a missing versionstamp as null.
      const versionstamp = check?.versionstamp ?? null;
      if (versionstamp !== null && !(typeof versionstamp === 'string' && VERSIONSTAMP.test(versionstamp)))
        throw invalid(`a versionstamp must be null or 20 hexadecimal digits, not ${shownValue(versionstamp)}`);
      this.#checks.push({ key: encodeKey(check?.key), versionstamp: versionstamp?.toLowerCase() });
    }
    return this;
  }

  /** Sets a key. */
  set(key: KvKey, value: unknown, options?: KvSetOptions): this {
    return this.#add(setMutation(this.#clock, key, value, denoOptions('set', options, SET_OPTIONS).expireIn));
  }

  /** Deletes a key, if it exists. */
  delete(key: KvKey): this {
    return this.#add(deleteMutation(key));
  }

  /**
   * Adds `n` to a {@link KvU64}, modulo 2^64. A missing key is set to `n`.
   *
   * A `Deno.KvU64` is accepted too. The key is not read, so counters cause no conflicts. If it has a value of another
   * type, the commit rejects with `type-mismatch`.
   */
  sum(key: KvKey, n: bigint): this {
    return this.#add(numericMutation('sum', key, n));
  }

  /** Lowers a {@link KvU64} to `n` if it is greater. A missing key is set to `n`. */
  min(key: KvKey, n: bigint): this {
    return this.#add(numericMutation('min', key, n));
  }

  /** Raises a {@link KvU64} to `n` if it is less. A missing key is set to `n`. */
  max(key: KvKey, n: bigint): this {
    return this.#add(numericMutation('max', key, n));
  }

  /** Adds mutations that are given as data. */
  mutate(...mutations: readonly KvAtomicMutation[]): this {
    for (const mutation of mutations) {
      if (mutation?.type === 'set') this.set(mutation.key, mutation.value, { expireIn: mutation.expireIn });
      else if (mutation?.type === 'delete') this.delete(mutation.key);
      else if (!['sum', 'min', 'max'].includes(mutation?.type))
        throw invalid(`the type of a mutation must be set, delete, sum, min or max, not ${shownValue(mutation?.type)}`);
      else if (isU64(mutation.value)) this[mutation.type](mutation.key, mutation.value.value);
      else throw invalid(`the value of ${mutation.type} must be a KvU64, not ${shownValue(mutation.value)}`);
    }
    return this;
  }

  /** Applies the operation. Resolves with `{ ok: false }` if a check fails. */
  async commit(options?: KvCallOptions): Promise<KvCommitted | { readonly ok: false }> {
    const { signal } = denoOptions('commit', options, ['signal']);
    const result = await this.#commit({ checks: [...this.#checks], mutations: [...this.#mutations] }, { signal });
    return result.kind === 'committed' ? { ok: true, versionstamp: result.versionstamp } : { ok: false };
  }

  /**
   * Makes a forgotten `commit()` an error instead of a lost write.
   * @internal
   */
  then(): never {
    throw invalid('an atomic operation is not a promise: call commit()');
  }

  #add(mutation: KvMutation): this {
    this.#mutations.push(mutation);
    return this;
  }
}
