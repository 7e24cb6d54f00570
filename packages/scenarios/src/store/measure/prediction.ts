/**
 * Predicts staleness with the WARS model of Bailis et al. (VLDB 2012), using the delays of the simulated network. The
 * `published` variant follows the paper: the caller is not a replica and contacts all replicas. The `routed` variant
 * follows this store's routing:
 *
 * - Many callers are replicas themselves, and the local replica responds immediately.
 * - A read contacts only R replicas: the local one first, then the others in ownership order.
 * - A non-owner forwards its write to the first owner, and a register write begins with a read.
 */
import { type Staleness, type StalenessDelays, simulateStaleness } from '@quorate/patterns/quorum';
import { parseSeed, SeededStream } from '@quorate/sim/random';
import { SLOWED } from './faults.ts';
import type { MeasureOptions } from './setting.ts';

const ROUNDS = 20_000;

export interface Predictions {
  readonly published: Staleness;
  readonly routed: Staleness;
}

/** Returns both predictions, or undefined for faults with unreachable replicas, which the model does not cover. */
export function predictStaleness(options: MeasureOptions): Predictions | undefined {
  const { replicas, answers, copies, seed, fault } = options;
  if (fault !== 'none' && fault !== 'slow') return undefined;
  const simulate = (delaysOf: (routes: Routes) => StalenessDelays): Staleness => {
    const routes = new Routes(options, new SeededStream(parseSeed(seed), 'prediction'));
    return simulateStaleness({
      copies: replicas,
      read: answers,
      write: copies,
      rounds: ROUNDS,
      delays: () => delaysOf(routes),
    });
  };
  return { published: simulate((routes) => routes.published()), routed: simulate((routes) => routes.ofStore()) };
}

/** Samples random message delays between processes 0 to `nodes` − 1. */
class Routes {
  readonly #options: MeasureOptions;
  readonly #random: SeededStream;
  readonly #processes: readonly number[];

  constructor(options: MeasureOptions, random: SeededStream) {
    this.#options = options;
    this.#random = random;
    this.#processes = Array.from({ length: options.nodes }, (_, process) => process);
  }

  /** Delays as in the paper: each is between two random distinct processes. */
  published(): StalenessDelays {
    const one = (): number => {
      const { length } = this.#processes;
      const from = this.#random.below(length);
      return this.#ms(from, (from + 1 + this.#random.below(length - 1)) % length);
    };
    return { write: one, acknowledge: one, read: one, respond: one };
  }

  ofStore(): StalenessDelays {
    const { replicas, answers } = this.#options;
    const owners = this.#random.shuffled(this.#processes).slice(0, replicas);
    const [writer, reader] = [this.#random.pick(this.#processes), this.#random.pick(this.#processes)];
    const maker = owners.includes(writer) ? writer : owners[0]!;
    const begunMs = this.#ms(writer, maker) + this.#readMs(maker, owners);
    const toldMs = this.#ms(maker, writer);
    const heard = nearest(reader, owners).slice(0, answers);
    return {
      write: (copy) => begunMs + this.#ms(maker, owners[copy]!),
      acknowledge: (copy) => this.#ms(owners[copy]!, maker) + toldMs,
      read: (copy) => (heard.includes(owners[copy]!) ? this.#ms(reader, owners[copy]!) : Number.POSITIVE_INFINITY),
      respond: (copy) => this.#ms(owners[copy]!, reader),
    };
  }

  /** Returns the time until all replicas that a read contacts have responded. */
  #readMs(reader: number, owners: readonly number[]): number {
    const heard = nearest(reader, owners).slice(0, this.#options.answers);
    return Math.max(...heard.map((owner) => this.#ms(reader, owner) + this.#ms(owner, reader)));
  }

  #ms(from: number, to: number): number {
    if (from === to) return 0;
    const { fault, delay } = this.#options;
    const times = fault === 'slow' && (from === 0 || to === 0) ? SLOWED : 1;
    return times * (delay.minMs + this.#random.exponential(delay.meanMs));
  }
}

function nearest(self: number, owners: readonly number[]): readonly number[] {
  return owners.includes(self) ? [self, ...owners.filter((owner) => owner !== self)] : owners;
}
