/**
 * Includes previous owners in reads.
 *
 * When two groups of nodes merge, each has its own owners for a partition, and only one placement wins. Its owners
 * receive the others' data later, by hinted handoff and anti-entropy. Reads consult each previous owner until it
 * confirms that the transfer is complete.
 *
 * Previous owners are asked before the owners, so that data that they drop in between is already with the owners.
 */

import type { Env } from '@quorate/env';
import { after, waitAtMost } from '@quorate/env/async';
import { ByteReader, ByteWriter, type Instant } from '@quorate/patterns/base';
import type { Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holdings } from '../replicas/holdings.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';

/** Interval for checking whether the nodes that have not responded are suspected. */
const POLL_MS = 50;
/** Interval for asking previous owners without a read, so that they are eventually forgotten. */
const REVIEW_MS = 5000;
const EMPTY: Uint8Array = new Uint8Array(0);

export interface PreviousOwnersOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
}

/** The settings of the read. */
interface PreviousOwnersRead {
  readonly answers: number;
  readonly isSloppy: boolean;
  readonly until: Instant;
}

export class PreviousOwners implements Disposable {
  readonly #options: PreviousOwnersOptions;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: PreviousOwnersOptions) {
    this.#options = options;
    options.ring.onPreviousOwners(() => this.#reviewLater());
    this.#reviewLater();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  /**
   * Sends a `state`, `excerpt` or `keys` request to the previous owners, and returns the responses of those that still
   * have data. Returns undefined if a reachable one did not respond, or too many are unreachable.
   */
  async ask(
    place: Place,
    asked: number,
    body: Uint8Array,
    settings: PreviousOwnersRead,
  ): Promise<Uint8Array[] | undefined> {
    const { env, ring, rpc } = this.#options;
    const writer = new ByteWriter(1 + body.length);
    writer.u8(asked);
    writer.raw(body);
    const request = writer.take();
    const previous = ring.previousOwners(place);
    const awaited = new Set(previous.filter((member) => rpc.isUp(member)));
    const unreachable = ring.storageNodes.filter(({ name }) => previous.includes(name) && !awaited.has(name));
    // This many can be skipped, and every acknowledged write is still on a node that was asked.
    const spare = settings.isSloppy ? previous.length : place.replicas - settings.answers - unreachable.length;
    if (spare < 0) return undefined;
    const answers: (Uint8Array | undefined)[] = [];
    const all = Promise.all(
      [...awaited].map(async (member) => {
        answers.push(await this.#of(member, place, request, Math.max(1, settings.until - env.clock.monotonic())));
        awaited.delete(member);
      }),
    );
    while (awaited.size > spare || [...awaited].some((member) => !rpc.isSilent(member)))
      await waitAtMost(env, POLL_MS, all);
    return answers.every((answer) => answer !== undefined) ? answers.filter(({ length }) => length > 0) : undefined;
  }

  /** Returns an empty response if the node has no such data, and undefined if that is unknown. */
  async #of(member: string, place: Place, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | undefined> {
    const { ring, rpc, holdings } = this.#options;
    const placement = ring.at(place);
    const answer =
      member === rpc.self
        ? ({ kind: 'done', body: holdings.owed(place, new ByteReader(request)) } as const)
        : await rpc.ask(member, RequestType.owed, place, request, timeoutMs);
    if (answer.kind === 'moved') return undefined;
    // The node has opened no partitioned store, or is unreachable after all.
    if (answer.kind === 'failed') return answer.outcome === 'not-applied' ? EMPTY : undefined;
    if (answer.kind === 'done' && answer.body[0] === 1) return answer.body.subarray(1);
    if (ring.at(place) === placement) ring.removePreviousOwner(place, member);
    return EMPTY;
  }

  #reviewLater(): void {
    const { env, ring } = this.#options;
    if (this.#isClosed || this.#timer !== undefined || ring.contested.length === 0) return;
    this.#timer = after(env, REVIEW_MS, () => void this.#review());
  }

  async #review(): Promise<void> {
    const { ring, rpc } = this.#options;
    const storageNodes = new Set(ring.storageNodes.map(({ name }) => name));
    for (const place of ring.contested)
      for (const member of ring.previousOwners(place)) {
        if (this.#isClosed) return;
        if (rpc.isUp(member)) await this.#of(member, place, EMPTY, REVIEW_MS);
        else if (!storageNodes.has(member)) ring.removePreviousOwner(place, member);
      }
    this.#timer = undefined;
    this.#reviewLater();
  }
}
