import { hashKey } from '@quorate/patterns/partitioning';

/** Never changes: a key is found by it. In a cluster the keys of a store are spread over the nodes by it. */
const PARTS = 64;

/** Where something is kept. */
export interface Place {
  readonly value: string;
  /** Which keys of this part hold something, and until when. */
  readonly index: string;
}

/** The keys of one store, or of all rooms. `kind`: so that stores of the same name and another type have their own. */
export class Places {
  readonly channel: string;
  readonly #prefix: string;
  readonly #name: string;

  constructor(prefix: string, kind: string, name: string) {
    this.#prefix = prefix;
    // The length tells where the name ends, whatever is in it.
    this.#name = `${kind}:${name.length}:${name}`;
    this.channel = `${prefix}:changes:${this.#name}`;
  }

  of(key: string): Place {
    const index = this.#index(hashKey(key) % PARTS);
    return { value: `${index}:${key}`, index };
  }

  get indexes(): readonly string[] {
    return Array.from({ length: PARTS }, (_, part) => this.#index(part));
  }

  /** A cluster looks at what stands in braces to choose a node. */
  #index(part: number): string {
    return `{${this.#prefix}/${part}}:${this.#name}`;
  }
}
