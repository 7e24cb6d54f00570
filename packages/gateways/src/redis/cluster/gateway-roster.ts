import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** How long a gateway must be absent before the others stop counting it. */
const FORGET_MS = 10_000;

/**
 * The other gateways that count towards a majority, by the address of their data node.
 *
 * A gateway that shuts down is removed immediately. One that just disappears is removed only while a majority is still
 * present, so the minority side of a network partition never comes to regard itself as a majority.
 */
export class GatewayRoster implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #self: string;
  /** Each peer, with the time since which it has been absent, or undefined while it is present. */
  readonly #absentSince: Map<string, Instant | undefined> = new Map();
  #timer: Disposable | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers'>, self: string) {
    this.#env = env;
    this.#self = self;
  }

  get peers(): string[] {
    return [...this.#absentSince.keys()];
  }

  get isAlone(): boolean {
    return this.#absentSince.size === 0;
  }

  has(peer: string): boolean {
    return this.#absentSince.has(peer);
  }

  /** Adds a gateway that is known only from a request or from another gateway. It is absent until `setPresent`. */
  add(peer: string): void {
    if (peer === this.#self || this.has(peer)) return;
    this.#absentSince.set(peer, this.#env.clock.monotonic());
    this.#scheduleSweep();
  }

  remove(peer: string): void {
    this.#absentSince.delete(peer);
  }

  /** Takes the current list of live gateways. */
  setPresent(members: ReadonlySet<string>): void {
    const now = this.#env.clock.monotonic();
    for (const [peer, since] of this.#absentSince) this.#absentSince.set(peer, since ?? now);
    for (const member of members) if (member !== this.#self) this.#absentSince.set(member, undefined);
    this.#scheduleSweep();
  }

  /** Whether these peers and this gateway are a majority. Of two halves, the one with the lowest address wins. */
  isMajority(peers: readonly string[]): boolean {
    const surplus = 2 * (peers.length + 1) - (this.#absentSince.size + 1);
    return surplus > 0 || (surplus === 0 && [this.#self, ...peers].includes([this.#self, ...this.peers].sort()[0]!));
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #scheduleSweep(): void {
    const { clock, timers } = this.#env;
    if ([...this.#absentSince.values()].every((since) => since === undefined)) return;
    this.#timer ??= timers.at(Instant.add(clock.monotonic(), FORGET_MS), () => {
      this.#timer = undefined;
      if (this.isMajority(this.peers.filter((peer) => this.#absentSince.get(peer) === undefined)))
        for (const [peer, since] of this.#absentSince)
          if (since !== undefined && clock.monotonic() - since >= FORGET_MS) this.remove(peer);
      this.#scheduleSweep();
    });
  }
}
