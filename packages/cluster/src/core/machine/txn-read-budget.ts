import type { CoreError, Outcome } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import type { RangeRequest, RangeResponse } from '../../protocol/requests.ts';
import { ALL_KEYS } from './keys/key-range.ts';
import type { KeySpace } from './keys/key-space.ts';
import { encodedBytesInSlices } from './large-responses.ts';
import { gathersAll, readRange } from './range.ts';
import type { Sliced, WorkMeter } from './work-meter.ts';

// These limits decide responses that sessions store, so they must be equal on all members and are not options.

/** The maximum encoded size of the keys and values that all ranges of one transaction return. */
export const TXN_READ_BYTES_MAX: number = 15 * 1024 * 1024;
/** A transaction's ranges may return as many keys as are stored, plus this many. Each one costs heap memory. */
export const TXN_EXTRA_KEYS_MAX: number = 100_000;
/** The ranges may examine this many times more keys than they may return. Sorts and filters examine a whole range. */
const EXAMINED_PER_RETURNED = 10;

const SKIPPED: RangeResponse = { kind: 'range', revision: 0, kvs: [], more: false, count: 0 };

/**
 * Bounds the memory and time that the range reads of one transaction take. With nesting, a transaction can hold
 * thousands of ranges, and every member runs all of them when it applies the log entry.
 *
 * Once the budget is exceeded, the remaining reads are skipped and an error replaces the response. The writes are
 * still applied: they never depend on the reads, and the entry must have the same effect on the keys as it has on a
 * member without this limit, or as it had before an upgrade.
 */
export class TxnReadBudget {
  readonly #space: KeySpace;
  #bytes = 0;
  #returned = 0;
  #examined = 0;
  /** Describes the limit that was exceeded, if any. */
  #exceeded: string | undefined;

  constructor(space: KeySpace) {
    this.#space = space;
  }

  /** Reads a range whose revision has been validated. Returns a placeholder once the budget is exceeded. */
  *read(request: RangeRequest, meter: WorkMeter): Sliced<RangeResponse> {
    if (this.#exceeded !== undefined) return SKIPPED;
    const response = (yield* readRange(this.#space, request, this.#space.readRevision, meter)) as RangeResponse;
    const { kvs, count } = response;
    this.#bytes += yield* encodedBytesInSlices(kvs, meter);
    this.#returned += kvs.length;
    this.#examined += gathersAll(request) && request.countOnly !== true ? count : kvs.length;
    this.#exceeded = this.#exceededLimit();
    return response;
  }

  /** The error that replaces the transaction's response, or `undefined` if the reads stayed within the budget. */
  error(outcome: Outcome): CoreError | undefined {
    if (this.#exceeded === undefined) return undefined;
    const subject = outcome === 'applied' ? 'the transaction was applied, but its ranges' : "the transaction's ranges";
    const detail = `${subject} ${this.#exceeded}. Use fewer ranges, or set a limit on them`;
    return coreError('request-too-large', { detail, outcome });
  }

  #exceededLimit(): string | undefined {
    if (this.#bytes > TXN_READ_BYTES_MAX) return `return more than ${TXN_READ_BYTES_MAX} bytes`;
    if (this.#examined <= TXN_EXTRA_KEYS_MAX) return undefined;
    const keysMax = TXN_EXTRA_KEYS_MAX + this.#space.countNow(ALL_KEYS);
    if (this.#returned > keysMax) return `return more than ${keysMax} keys`;
    const examinedMax = EXAMINED_PER_RETURNED * keysMax;
    return this.#examined > examinedMax ? `sort or filter more than ${examinedMax} keys` : undefined;
  }
}
