/**
 * Groups that come together have each had owners of their own, and of two placements only one counts. Its owners have never heard the others, who give them what they have in their
 * own time (`hand-over.ts`, `exchange.ts`). Until one of those says that it has done so, reads hear it too.
 *
 * They hear it before the owners: what it has dropped by then, these have.
 */
import type { Env } from '@quorate/env';
import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { within } from '../../replication/within.ts';
import type { Place } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import type { Holdings } from '../replicas/holdings.ts';
import { type PartitionRpc, RequestType } from '../rpc/partition-rpc.ts';

/** Between looks at whether those who have not answered are silent. */
const LOOK_MS = 50;
/** After which they are asked although nobody reads, so that they are forgotten. */
const REVIEW_MS = 5000;
const NOTHING: Uint8Array = new Uint8Array(0);

export interface PreviousOwnersOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
  readonly holdings: Holdings;
}

/** Of the read that asks. */
interface Reading {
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

  /** What those say to a question (`state`, `excerpt`, `keys`) who have something that the owners may lack. Undefined when one that is there was not heard, or too many are away. */
  async ask(place: Place, asked: number, body: Uint8Array, settings: Reading): Promise<Uint8Array[] | undefined> {
    const { env, ring, rpc } = this.#options;
    const writer = new ByteWriter(1 + body.length);
    writer.u8(asked);
    writer.raw(body);
    const question = writer.take();
    const earlier = ring.previousOwners(place);
    const awaited = new Set(earlier.filter((member) => rpc.isUp(member)));
    const away = ring.storageNodes.filter(({ name }) => earlier.includes(name) && !awaited.has(name));
    // So many may be left out, and each write is still with one that was heard.
    const spare = settings.isSloppy ? earlier.length : place.replicas - settings.answers - away.length;
    if (spare < 0) return undefined;
    const answers: (Uint8Array | undefined)[] = [];
    const all = Promise.all(
      [...awaited].map(async (member) => {
        answers.push(await this.#of(member, place, question, Math.max(1, settings.until - env.clock.monotonic())));
        awaited.delete(member);
      }),
    );
    while (awaited.size > spare || [...awaited].some((member) => !rpc.isSilent(member)))
      await within(env, LOOK_MS, all);
    return answers.every((answer) => answer !== undefined) ? answers.filter(({ length }) => length > 0) : undefined;
  }

  /** Empty when it has nothing to say, and undefined when that is not known. */
  async #of(member: string, place: Place, question: Uint8Array, timeoutMs: number): Promise<Uint8Array | undefined> {
    const { ring, rpc, holdings } = this.#options;
    const placement = ring.at(place);
    const answer =
      member === rpc.self
        ? ({ kind: 'done', body: holdings.owed(place, new ByteReader(question)) } as const)
        : await rpc.ask(member, RequestType.owed, place, question, timeoutMs);
    if (answer.kind === 'moved') return undefined;
    // It runs without having opened a store, or cannot be reached after all.
    if (answer.kind === 'failed') return answer.outcome === 'not-applied' ? NOTHING : undefined;
    // Who refuses is of a release that does not know the question.
    if (answer.kind === 'done' && answer.body[0] === 1) return answer.body.subarray(1);
    if (ring.at(place) === placement) ring.removePreviousOwner(place, member);
    return NOTHING;
  }

  #reviewLater(): void {
    const { env, ring } = this.#options;
    if (this.#isClosed || this.#timer !== undefined || ring.contested.length === 0) return;
    this.#timer = env.timers.at(Instant.add(env.clock.monotonic(), REVIEW_MS), () => void this.#review());
  }

  async #review(): Promise<void> {
    const { ring, rpc } = this.#options;
    const keepers = new Set(ring.storageNodes.map(({ name }) => name));
    for (const place of ring.contested)
      for (const member of ring.previousOwners(place)) {
        if (this.#isClosed) return;
        if (rpc.isUp(member)) await this.#of(member, place, NOTHING, REVIEW_MS);
        else if (!keepers.has(member)) ring.removePreviousOwner(place, member);
      }
    this.#timer = undefined;
    this.#reviewLater();
  }
}
