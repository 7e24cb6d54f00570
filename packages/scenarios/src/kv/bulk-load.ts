/** A load of ascending keys. Its ranges split ahead of it, and its commits wait for those splits. */
import { type Kv, KvError, type KvU64 } from '@quorate/cluster/kv';

type Outcome = 'committed' | 'aborted' | 'unknown';

const KEYS_PER_COMMIT = 3;
/** Enough to fill several of the smallest ranges. */
const COMMITS_MAX = 150;
/** It sorts between the prefixes of the other workloads, so that a range may have keys beyond the load. */
const PREFIX = 'imports';

export class BulkLoad {
  readonly #outcomes: Outcome[] = [];

  /** Writes the next keys in one commit. */
  async step(kv: Kv): Promise<void> {
    if (this.#outcomes.length === COMMITS_MAX) return;
    const commit = this.#outcomes.push('unknown') - 1;
    const atomic = kv.atomic();
    // A sum shows a commit that is applied twice.
    for (let i = 0; i < KEYS_PER_COMMIT; i++) atomic.sum([PREFIX, commit, i], 1n);
    try {
      await atomic.commit();
      this.#outcomes[commit] = 'committed';
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (error.outcome !== 'unknown') this.#outcomes[commit] = 'aborted';
    }
  }

  /** Returns what is wrong with the final state: each commit must be there once and whole, or not at all. */
  async check(kv: Kv): Promise<readonly string[]> {
    if (this.#outcomes.length === 0) return [];
    const writes = this.#outcomes.map(() => 0);
    for await (const { key, value } of kv.list<KvU64>({ prefix: [PREFIX] }))
      writes[key[1] as number]! += Number(value.value);
    return this.#outcomes.flatMap((outcome, commit) => {
      const allowed = { committed: [KEYS_PER_COMMIT], aborted: [0], unknown: [0, KEYS_PER_COMMIT] }[outcome];
      const found = writes[commit]!;
      return allowed.includes(found)
        ? []
        : [`commit ${commit} of the load was ${outcome}, and ${found} of its ${KEYS_PER_COMMIT} writes are stored`];
    });
  }
}
