/**
 * Caches the latest status of each peer. Peers are queried on demand, and a status is kept until a newer one arrives.
 */
import { setTimeout as pause } from 'node:timers/promises';

/** The minimum interval between two requests to one peer. */
const FRESH_MS = 900;
/** How long `refresh` waits for slow peers. Later responses are cached for the next call. */
const WAIT_MS = 250;
/** Slightly less, because a timer can fire early. */
const LATE_MS = 0.9 * WAIT_MS;
/** A peer whose request has been pending for this long is reported as not responding. */
const SILENT_MS = 1500;

interface Asked<T> {
  said: T | undefined;
  problem: string | undefined;
  askedAtMs: number;
  /** When the request was sent to which `said` is the response. */
  saidAtMs: number;
  /** When the first request was sent that has not succeeded since. */
  unansweredAtMs: number | undefined;
  pending: Promise<void> | undefined;
}

export class StatusCache<K, T> {
  readonly #nowMs: () => number;
  readonly #asked: Map<K, Asked<T>> = new Map();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Queries the peers whose status is stale, and forgets peers that are not listed. A rejection of `ask` is recorded as
   * the peer's problem.
   */
  async refresh(who: readonly K[], ask: (peer: K) => Promise<T>, waitMs: number = WAIT_MS): Promise<void> {
    for (const known of this.#asked.keys()) if (!who.includes(known)) this.#asked.delete(known);
    const awaited = who.flatMap((one) => this.#refresh(one, ask).pending ?? []);
    if (awaited.length > 0) await Promise.race([Promise.all(awaited), pause(waitMs)]);
  }

  /** Returns a peer's last response. */
  said(peer: K): T | undefined {
    return this.#asked.get(peer)?.said;
  }

  /** Returns when the request was sent that has produced a peer's last response. */
  saidAtMs(peer: K): number {
    return this.#asked.get(peer)?.saidAtMs ?? Number.NEGATIVE_INFINITY;
  }

  /** For a peer that is late or has failed, returns when it was first asked in vain. */
  silentSinceMs(peer: K): number | undefined {
    return this.isLate(peer) || this.hasFailed(peer) ? this.#asked.get(peer)?.unansweredAtMs : undefined;
  }

  /** Whether the last finished request to a peer has failed. */
  hasFailed(peer: K): boolean {
    return this.#asked.get(peer)?.problem !== undefined;
  }

  /** Whether a peer has let `refresh` wait in vain, so that its status may no longer hold. */
  isLate(peer: K): boolean {
    const asked = this.#asked.get(peer);
    return asked?.pending !== undefined && this.#nowMs() - asked.askedAtMs > LATE_MS;
  }

  /** Returns why a peer's status is stale, or undefined if it is current. */
  problem(peer: K): string | undefined {
    const asked = this.#asked.get(peer);
    if (asked === undefined) return undefined;
    const isSilent = asked.pending !== undefined && this.#nowMs() - asked.askedAtMs > SILENT_MS;
    return asked.problem ?? (isSilent ? 'not responding' : undefined);
  }

  #refresh(peer: K, ask: (peer: K) => Promise<T>): Asked<T> {
    const nowMs = this.#nowMs();
    const asked = this.#asked.get(peer) ?? {
      said: undefined,
      problem: undefined,
      askedAtMs: Number.NEGATIVE_INFINITY,
      saidAtMs: Number.NEGATIVE_INFINITY,
      unansweredAtMs: undefined,
      pending: undefined,
    };
    this.#asked.set(peer, asked);
    if (asked.pending !== undefined || nowMs - asked.askedAtMs < FRESH_MS) return asked;
    asked.askedAtMs = nowMs;
    asked.unansweredAtMs ??= nowMs;
    asked.pending = ask(peer).then(
      (said) => {
        asked.said = said;
        asked.saidAtMs = nowMs;
        asked.unansweredAtMs = undefined;
        asked.problem = undefined;
        asked.pending = undefined;
      },
      (error: unknown) => {
        asked.problem = (error as Error).message;
        asked.pending = undefined;
      },
    );
    return asked;
  }
}
