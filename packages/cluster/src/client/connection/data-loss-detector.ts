import type { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readResponse } from '../../commands/responses.ts';
import { writeRange } from '../../protocol/codec/key-requests.ts';
import { CoreError } from '../../protocol/errors.ts';
import type { RangeResponse } from '../../protocol/requests.ts';

/** Any key works, because only the response's revision is used. */
const SOME_KEY: Uint8Array = Uint8Array.of(0);

/** Writes a request whose response carries the current revision. */
export function writeRevisionProbe(writer: ByteWriter): void {
  writeRange(writer, { kind: 'range', key: SOME_KEY, countOnly: true });
}

/**
 * Detects that the cluster restarted without its data, or from an older backup, by noticing that its revision went
 * backwards. The client's revisions, session and leases are then invalid, although the cluster id is the same.
 */
export class DataLossDetector {
  readonly #ask: () => Promise<number>;
  readonly #lost: (revision: number) => void;
  #seen = 0;
  #looking = false;

  /** `ask` fetches the current revision. `lost` is called with it if it is lower than one seen before. */
  constructor(ask: () => Promise<number>, lost: (revision: number) => void) {
    this.#ask = ask;
    this.#lost = lost;
  }

  /** Records a revision that the cluster has reached. */
  saw(revision: number): void {
    if (revision > this.#seen) this.#seen = revision;
  }

  /** Compares the cluster's revision with the highest one seen. Call it on each new connection. */
  async look(): Promise<void> {
    if (this.#looking || this.#seen === 0) return;
    this.#looking = true;
    const seen = this.#seen;
    let revision: number | undefined;
    do revision = await this.#ask().catch(giveUp);
    while (revision === undefined);
    this.#looking = false;
    if (revision >= seen) return;
    this.#seen = revision;
    this.#lost(revision);
  }
}

/**
 * Returns `undefined` to retry while the cluster is unreachable. Other errors skip the check until the next connection.
 */
function giveUp(error: unknown): number | undefined {
  const again = error instanceof CoreError && (error.code === 'timed-out' || error.code === 'no-leader');
  return again ? undefined : Number.POSITIVE_INFINITY;
}

export function decodeRevision(reader: ByteReader): number | CoreError {
  const answer = readResponse(reader) as RangeResponse | CoreError;
  return answer instanceof CoreError ? answer : answer.revision;
}
