import { hashKey } from '@quorate/patterns/partitioning';

/** The number of hash tags over which a store's keys are spread in a cluster. It is part of the stored format. */
const PARTS = 64;

/** The Redis keys for one key of a store. */
export interface KeyLocation {
  readonly value: string;
  /** The sorted set that lists this partition's keys and their expiry times. */
  readonly index: string;
}

/**
 * The Redis keys of one store, or of all rooms. `kind` separates stores that have the same name but different types.
 */
export class StoreKeys {
  readonly channel: string;
  readonly #prefix: string;
  readonly #name: string;

  /** @param channelScope See `Database.channelScope`. */
  constructor(prefix: string, channelScope: string, kind: string, name: string) {
    this.#prefix = prefix;
    // The length marks the end of the name, whatever it contains.
    this.#name = `${kind}:${name.length}:${name}`;
    this.channel = `${prefix}:changes:${channelScope}${this.#name}`;
  }

  of(key: string): KeyLocation {
    const index = this.#index(hashKey(key) % PARTS);
    return { value: `${index}:${key}`, index };
  }

  get indexes(): readonly string[] {
    return Array.from({ length: PARTS }, (_, part) => this.#index(part));
  }

  /** Redis Cluster chooses a node by the hash tag in braces. */
  #index(part: number): string {
    return `{${this.#prefix}/${part}}:${this.#name}`;
  }
}
