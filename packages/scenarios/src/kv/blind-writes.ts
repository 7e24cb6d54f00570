/**
 * Writes that read nothing, so that no validation could hide a commit that is applied twice: sums over several
 * counters,
 * and events under versionstamped keys, some of which expire.
 */
import { type Kv, KvError, type KvU64 } from '@quorate/cluster/kv';
import type { SeededStream } from '@quorate/sim/random';

interface Write {
  readonly kind: 'sum' | 'event' | 'expiring event';
  outcome: 'committed' | 'aborted' | 'unknown';
  versionstamp: string | undefined;
  /** The greatest versionstamp that had been acknowledged when the write began. */
  readonly after: string;
}

const EXPIRE_IN_MS = 200;

export class BlindWrites {
  readonly #random: SeededStream;
  readonly #counters: number;
  readonly #writes: Write[] = [];
  #acknowledged = '';

  constructor(random: SeededStream, counters: number) {
    this.#random = random;
    this.#counters = counters;
  }

  get history(): readonly { readonly outcome: Write['outcome'] }[] {
    return this.#writes;
  }

  /** Adds 1 to two counters. */
  sum(kv: Kv): Promise<void> {
    const counter = (): [string, number] => ['counters', this.#random.below(this.#counters)];
    return this.#record('sum', () => kv.atomic().sum(counter(), 1n).sum(counter(), 1n).commit());
  }

  /** The expiry time comes from the caller's clock, so `mayExpire` is false where that clock can jump. */
  event(kv: Kv, mayExpire: boolean): Promise<void> {
    const id = this.#writes.length;
    const expires = mayExpire && this.#random.chance(0.3);
    const key = ['events', kv.commitVersionstamp()];
    const commit = (): ReturnType<Kv['set']> => kv.set(key, id, expires ? { expireIn: EXPIRE_IN_MS } : {});
    return this.#record(expires ? 'expiring event' : 'event', commit);
  }

  /** Returns what is wrong with the final state. `hasExpired` is false while an expiring event remains. */
  async check(kv: Kv): Promise<{ readonly problems: readonly string[]; readonly hasExpired: boolean }> {
    const problems = this.#writes.flatMap(({ versionstamp, after }) =>
      versionstamp !== undefined && versionstamp <= after
        ? [`a commit got the versionstamp ${versionstamp} after ${after} was acknowledged`]
        : [],
    );
    const stored = new Map<number, number>();
    let total = 0;
    await kv.snapshot(async (snapshot) => {
      for await (const { value } of snapshot.list<KvU64>({ prefix: ['counters'] })) total += Number(value.value);
      for await (const { key, value, versionstamp } of snapshot.list<number>({ prefix: ['events'] })) {
        stored.set(value, (stored.get(value) ?? 0) + 1);
        if (key[1] !== versionstamp)
          problems.push(`the event with the versionstamp ${versionstamp} has the key ${String(key[1])}`);
      }
    });
    const sums = (outcome: Write['outcome']): number =>
      this.#writes.filter((write) => write.kind === 'sum' && write.outcome === outcome).length;
    const [least, most] = [2 * sums('committed'), 2 * (sums('committed') + sums('unknown'))];
    if (total < least || total > most || total % 2 !== 0) {
      problems.push(`the counters add up to ${total}, but should be an even number from ${least} to ${most}`);
    }
    let hasExpired = true;
    for (const [id, { kind, outcome }] of this.#writes.entries()) {
      const copies = stored.get(id) ?? 0;
      if (kind === 'expiring event' && copies > 0) hasExpired = false;
      const isLost = kind === 'event' && outcome === 'committed' && copies === 0;
      if (isLost || copies > (outcome === 'aborted' ? 0 : 1))
        problems.push(`event ${id} was ${outcome}, and is stored ${copies} times`);
    }
    return { problems, hasExpired };
  }

  async #record(
    kind: Write['kind'],
    commit: () => Promise<{ readonly ok: boolean; readonly versionstamp?: string }>,
  ): Promise<void> {
    const write: Write = { kind, outcome: 'unknown', versionstamp: undefined, after: this.#acknowledged };
    this.#writes.push(write);
    try {
      const { versionstamp } = await commit();
      write.outcome = 'committed';
      write.versionstamp = versionstamp;
      if (versionstamp! > this.#acknowledged) this.#acknowledged = versionstamp!;
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (error.outcome !== 'unknown') write.outcome = 'aborted';
    }
  }
}
