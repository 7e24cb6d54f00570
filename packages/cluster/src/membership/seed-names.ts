/** Resolves seed names that map to many changing addresses, such as Kubernetes and Compose services. */
import type { Address, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { formatAddress, parseAddress } from '../protocol/addresses.ts';

/** Backoff for resolving again. It starts short, because processes that start together appear in DNS one by one. */
const AGAIN_MS = 1000;
const AGAIN_MAX_MS = 30_000;

export class SeedNames implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'net'>;
  readonly #seeds: readonly string[];
  readonly #found: (addresses: readonly string[]) => void;
  readonly #family: 4 | 6;
  #known: ReadonlySet<string> = new Set();
  /** For each seed with a single address: that address, and the name of the member there. */
  readonly #sole = new Map<string, Address>();
  readonly #members = new Map<string, string>();
  #timer: Disposable | undefined;
  #isClosed = false;

  /** `listening` is the local socket's host, which selects the IP family. `found` receives new addresses. */
  constructor(
    env: Pick<Env, 'clock' | 'timers' | 'net'>,
    seeds: readonly string[],
    listening: string,
    found: (addresses: readonly string[]) => void,
  ) {
    this.#env = env;
    this.#seeds = seeds;
    this.#found = found;
    // A socket bound to `::` accepts both families, so IPv4 is used there too.
    this.#family = listening.includes(':') && listening !== '::' ? 6 : 4;
    if (env.net.addressesOf !== undefined) void this.#look(AGAIN_MS);
  }

  heard(member: string, from: Address): void {
    for (const [seed, { host, port }] of this.#sole)
      if (from.host === host && from.port === port) this.#members.set(seed, member);
  }

  /**
   * Returns the name of the member last heard at this seed's address. It can differ from the seed: for example, the
   * seed may be a hostname while the member announces an IP address.
   */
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

  /** Resolves a seed. Returns nothing if it has a single address, because it is then contacted by name. */
  async #addressesOf(seed: string): Promise<string[]> {
    const { host, port } = parseAddress(seed);
    const hosts = await this.#env.net.addressesOf!(host, this.#family);
    if (hosts.length === 1) this.#sole.set(seed, { host: hosts[0]!, port });
    return hosts.length < 2 ? [] : hosts.map((each) => formatAddress({ host: each, port }));
  }
}
