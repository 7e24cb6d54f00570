/**
 * Keeps an empty process from serving before it has reached a seed, because it would report every key as missing.
 * A process that is a seed itself may be the first one, and does not wait.
 */
import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { Members } from '../../membership/index.ts';
import { isLoopback, parseAddress } from '../../protocol/addresses.ts';
import type { Replicator } from '../replication/replicator.ts';
import type { Completeness } from './completeness.ts';

/** A name such as a Kubernetes service may include this process only some time after its start. */
const RESOLVE_AGAIN_MS = 1000;

interface SeedWaitParts {
  readonly env: Env;
  readonly members: Members;
  readonly replicator: Replicator;
  readonly completeness: Completeness;
}

export class SeedWait implements Disposable {
  readonly #parts: SeedWaitParts;
  #hold: Disposable | undefined;
  #timer: Disposable | undefined;

  constructor(parts: SeedWaitParts) {
    this.#parts = parts;
    parts.replicator.onHeard(() => this[Symbol.dispose]());
  }

  get isWaiting(): boolean {
    return this.#hold !== undefined;
  }

  /** Makes reads wait, unless the data of another process has arrived or this process is among `seeds`. */
  async begin(seeds: readonly string[]): Promise<void> {
    const { members, completeness } = this.#parts;
    if (seeds.length === 0 || seeds.includes(members.self)) return;
    this.#hold = completeness.expect(
      `none of the seeds ${seeds.join(', ')} has responded: start one, add this process's own address to the seeds`,
    );
    await this.#endIfSeed(seeds);
  }

  async #endIfSeed(seeds: readonly string[]): Promise<void> {
    const matches = await Promise.all(seeds.map((seed) => this.#isOwn(seed)));
    if (matches.includes(true)) this[Symbol.dispose]();
    if (this.isWaiting) this.#timer = after(this.#parts.env, RESOLVE_AGAIN_MS, () => void this.#endIfSeed(seeds));
  }

  async #isOwn(seed: string): Promise<boolean> {
    const { env, members } = this.#parts;
    const hostsOf = async (host: string): Promise<string[]> => [host, ...((await env.net.addressesOf?.(host)) ?? [])];
    const { host, port } = parseAddress(seed);
    const own = [parseAddress(members.self), members.address].filter((address) => address.port === port);
    if (own.length === 0) return false;
    if (isLoopback(host) && ['0.0.0.0', '::'].includes(members.address.host)) return true;
    const ownHosts = (await Promise.all(own.map((address) => hostsOf(address.host)))).flat();
    return (await hostsOf(host)).some((each) => ownHosts.includes(each));
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#hold?.[Symbol.dispose]();
    this.#hold = undefined;
  }
}
