import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { formatAddress } from '../../protocol/addresses.ts';
import { type ServerLink, unavailable } from './server-link.ts';

const CHECK_INTERVAL_MS = 100;
/** A connection that owes a response is dropped after this many consecutive ticks without data. */
const SILENT_MAX = 20;
/** The longest handshake timeout, in ticks. The timeout starts at `SILENT_MAX` and doubles each time it expires. */
const GREETING_SILENT_MAX = 160;
/** An idle connection is checked only once in this many ticks, and each check counts as `IDLE_WEIGHT` silent ticks. */
const IDLE_SHARE = 40;
const IDLE_WEIGHT = 5;

/**
 * Detects dead connections that were never closed.
 *
 * It counts timer ticks instead of milliseconds. After a process pause the timer fires once, and the socket is read
 * before it fires again, so a paused client does not blame its server.
 */
export class LinkWatchdog implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #look: () => void;
  #timer: Disposable;
  #looks = 0;
  /**
   * The handshake timeout in ticks, by address. It doubles after each timeout: a node that hundreds of clients connect
   * to after a leader failure is slow, and reconnecting at a fixed interval would keep it overloaded.
   */
  readonly #timeouts: Map<string, number> = new Map();

  constructor(env: Pick<Env, 'clock' | 'timers'>, look: () => void) {
    this.#env = env;
    this.#look = look;
    this.#timer = this.#arm();
  }

  #arm(): Disposable {
    return after(this.#env, CHECK_INTERVAL_MS, () => {
      this.#timer = this.#arm();
      this.#looks += 1;
      this.#look();
    });
  }

  /** Checks one connection. `expecting` means that calls or watches are open, so silence must be noticed quickly. */
  look(link: ServerLink, expecting: boolean): void {
    if (link.open && !expecting && this.#looks % IDLE_SHARE !== 0) return;
    if (link.heard) {
      link.heard = false;
      link.silentTicks = 0;
      if (link.open && this.#timeouts.size > 0) this.#timeouts.delete(formatAddress(link.address));
      return;
    }
    link.silentTicks += expecting ? 1 : IDLE_WEIGHT;
    const silentMax = link.greeting ? this.#greetingMax(link) : SILENT_MAX;
    if (link.silentTicks < silentMax) return link.ping();
    if (link.greeting) this.#timeouts.set(formatAddress(link.address), Math.min(GREETING_SILENT_MAX, silentMax * 2));
    link.fail(unavailable(link.address, `no response for ${CHECK_INTERVAL_MS * silentMax} ms`, undefined));
  }

  #greetingMax(link: ServerLink): number {
    return this.#timeouts.get(formatAddress(link.address)) ?? SILENT_MAX;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }
}
