/** Seeds whose names stand for many machines, as those of services in Kubernetes and Compose do: any of them may be the one that answers, and they change. */
import type { Address, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { formatAddress, parseAddress } from '../protocol/addresses.ts';

/** Soon at first: those who start together get their names one after the other. */
const AGAIN_MS = 1000;
const AGAIN_MAX_MS = 30_000;

export class SeedNames implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'net'>;
  readonly #seeds: readonly string[];
  readonly #found: (addresses: readonly string[]) => void;
  readonly #family: 4 | 6;
  #known: ReadonlySet<string> = new Set();
  /** By seed, of those that stand for one machine: where that is, and what its member calls itself. */
  readonly #sole = new Map<string, Address>();
  readonly #members = new Map<string, string>();
  #timer: Disposable | undefined;
  #isClosed = false;

  /** `listening`: the address of the socket that asks them. `found` hears of addresses that are new. */
  constructor(
    env: Pick<Env, 'clock' | 'timers' | 'net'>,
    seeds: readonly string[],
    listening: string,
    found: (addresses: readonly string[]) => void,
  ) {
    this.#env = env;
    this.#seeds = seeds;
    this.#found = found;
    // Only one for all addresses takes both families.
    this.#family = listening.includes(':') && listening !== '::' ? 6 : 4;
    if (env.net.addressesOf !== undefined) void this.#look(AGAIN_MS);
  }

  heard(member: string, from: Address): void {
    for (const [seed, { host, port }] of this.#sole)
      if (from.host === host && from.port === port) this.#members.set(seed, member);
  }

  /** Who was heard from there last. It may call itself by an address where the seed is a name, or the other way round. */
  memberAt(seed: string): string {
    return this.#members.get(seed) ?? seed;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  async #look(againMs: number): Promise<void> {
    const { clock, timers } = this.#env;
    const addresses = (await Promise.all(this.#seeds.map((seed) => this.#addressesOf(seed)))).flat();
    if (this.#isClosed) return;
    const fresh = addresses.filter((address) => !this.#known.has(address));
    this.#known = new Set(addresses);
    if (fresh.length > 0) this.#found(fresh);
    const at = Instant.add(clock.monotonic(), againMs);
    this.#timer = timers.at(at, () => void this.#look(Math.min(2 * againMs, AGAIN_MAX_MS)));
  }

  /** None for a seed that stands for one machine: that is asked by its name. */
  async #addressesOf(seed: string): Promise<string[]> {
    const { host, port } = parseAddress(seed);
    const hosts = await this.#env.net.addressesOf!(host, this.#family);
    if (hosts.length === 1) this.#sole.set(seed, { host: hosts[0]!, port });
    return hosts.length < 2 ? [] : hosts.map((each) => formatAddress({ host: each, port }));
  }
}
