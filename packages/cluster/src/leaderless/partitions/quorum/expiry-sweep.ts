/**
 * Removes expired values from partitions to free their memory. The first reachable owner does it, after reading from
 * all owners to make sure that no expiry was extended.
 */
import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { expiredKeysIn } from '../../expiry/expiring-record.ts';
import type { States } from '../../records/kinds.ts';
import type { Holding } from '../replicas/holding.ts';
import type { QuorumOptions } from './reads.ts';
import type { Writes } from './writes.ts';

const TICK_MS = 1000;
/** The number of ticks in which all partitions are visited. */
const ROUNDS = 60;
const WRITE_MS = 5000;
const SUCCESS = [() => true, () => false] as const;

export class ExpirySweep implements Disposable {
  readonly #options: QuorumOptions;
  readonly #writes: Writes;
  #round = 0;
  #timer: Disposable;
  #isClosed = false;

  constructor(options: QuorumOptions, writes: Writes) {
    this.#options = options;
    this.#writes = writes;
    this.#timer = this.#schedule();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
  }

  #schedule(): Disposable {
    return after(this.#options.env, TICK_MS, () => void this.#sweepRound());
  }

  async #sweepRound(): Promise<void> {
    this.#round = (this.#round + 1) % ROUNDS;
    for (const holding of [...this.#options.holdings])
      if (holding.place.partition % ROUNDS === this.#round && !this.#isClosed) await this.#sweep(holding);
    if (!this.#isClosed) this.#timer = this.#schedule();
  }

  async #sweep(holding: Holding): Promise<void> {
    const { ring, rpc, env } = this.#options;
    const owners = ring.at(holding.place)?.owners ?? [];
    // A previous owner may have extended an expiry.
    if (ring.previousOwners(holding.place).length > 0) return;
    if (owners.find((owner) => rpc.isUp(owner)) !== rpc.self) return;
    for (const entries of [...holding.records.namespaces]) {
      if (entries.kind !== 'cells') continue;
      for (const { namespace, kind, key, state } of [...entries].filter(({ isHeld }) => isHeld)) {
        const nowMs = Math.floor(env.clock.wall());
        const spent = expiredKeysIn(state as unknown as States['cells'], nowMs);
        if (spent.length === 0) continue;
        const until = Instant.add(env.clock.monotonic(), WRITE_MS);
        const settings = { copies: 1, answers: owners.length, isSloppy: false, until };
        const swept = this.#writes.write(
          { place: holding.place, namespace, kind, key },
          { name: 'sweep', args: spent, atMs: nowMs },
          settings,
        );
        // The write fails while an owner is unreachable. The values then stay until a later round.
        if (!(await swept.then(...SUCCESS))) return;
      }
    }
  }
}
