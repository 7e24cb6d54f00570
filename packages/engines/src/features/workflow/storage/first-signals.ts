/**
 * Finds the first signal in a run's inbox with a given `messageKey`. An inbox stores every repeat of a signal, and the
 * run ignores all but the first. So a sender writes its signal, and then compares it with the first.
 */
import { Batcher } from '@quorate/env/async';
import { LruMap } from '@quorate/patterns/resilience';
import { shown } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { otherContent } from '../../../runtime/identity.ts';
import type { Values } from '../../../runtime/values/values.ts';
import { digestOf, isKeyed, isStrayCopy, receivedFingerprint, repeatsCopy, wasReceived } from './format/generations.ts';
import { BATCH, packedItemsIn } from './format/records.ts';
import { type Message, messageKey, type RunData, type Signal } from './format/run.ts';

/** The most inboxes whose index is kept. An index takes about 20 bytes for each signal. */
const INDEXES_MAX = 64;
/** An inbox with fewer records gets no index, and is read whole each time. */
const INDEXED_RECORDS_MIN = 16;

/** The first of a run's signals that have the same `messageKey`. The run ignores the others. */
export interface FirstSignal {
  /** Set if the run has restarted since it received the signal. */
  readonly isBeforeRestart: boolean;
  /**
   * Returns the fingerprint of the signal's value, if it has one. Throws if the codec cannot decode the fingerprint.
   */
  fingerprint(): string | undefined;
}

export interface InboxSource {
  readonly values: Values;
  /** Reads one page of an inbox. */
  page(id: string, from: number): Promise<{ readonly records: readonly string[]; readonly isComplete: boolean }>;
  dataOf(id: string): Promise<Pick<RunData, 'restart'>>;
}

/**
 * An in-memory index of the part of a run's inbox that has been read, for one generation. Without it, sending a signal
 * would read all earlier signals of the run.
 */
interface InboxIndex {
  readonly restartId: string | undefined;
  /** The position after the last indexed record. */
  end: number;
  /**
   * The digest of the inbox record at `end - 1`. If the stored record no longer has this digest, the index is outdated.
   * That happens after a failover, or when a later run reuses the id.
   */
  last: string | undefined;
  /**
   * The inbox positions of the signals that have a `dedupeKey`. The string has one item per signal: the signal's digest
   * (`digestOf`), then its position, then a space.
   */
  positions: string;
}

const emptyIndex = ({ restart }: Pick<RunData, 'restart'>): InboxIndex => ({
  restartId: restart?.id,
  end: restart?.inbox ?? 0,
  last: undefined,
  positions: '',
});

interface Search {
  readonly id: string;
  readonly signal: Signal;
}

/**
 * Throws `mismatch` if a signal reuses a `dedupeKey` with a different value. `first` is the fingerprint of the first
 * signal with that key. Does nothing if either fingerprint is missing.
 */
export function checkRepeatedSignal(workflow: string, id: string, signal: Signal, first: string | undefined): void {
  if (first === undefined || first === (signal.fingerprint ?? first)) return;
  const dedupeKey = shown(signal.id.slice('key '.length));
  const subject = `the dedupeKey ${dedupeKey} of ${shown(signal.name)} was sent to run ${id} of workflow ${workflow}`;
  throw otherContent(subject, 'dedupeKey');
}

export class FirstSignals {
  readonly #source: InboxSource;
  readonly #indexes = new LruMap<InboxIndex>(INDEXES_MAX);
  readonly #searches: Batcher<Search, FirstSignal | undefined>;

  constructor(source: InboxSource) {
    this.#source = source;
    const send = async (searches: readonly Search[]): Promise<Promise<FirstSignal | undefined>[]> => {
      const byRun = Map.groupBy(searches, (search) => search.id).entries();
      const scans = new Map(byRun.map(([id, own]) => [id, this.#scan(id, own)]));
      await Promise.allSettled(scans.values());
      return searches.map(async ({ id, signal }) => (await scans.get(id)!).get(messageKey(signal)));
    };
    this.#searches = new Batcher({ ...BATCH, concurrentMax: 2, send });
  }

  /**
   * Returns the first signal sent to job `id` that has the same `messageKey` as `signal`. Returns undefined if there is
   * none.
   */
  find(id: string, signal: Signal): Promise<FirstSignal | undefined> {
    return this.#searches.add({ id, signal });
  }

  /** Reads the inbox of one job, and returns the first signal for each of the searches, by `messageKey`. */
  async #scan(id: string, searches: readonly Search[]): Promise<Map<string, FirstSignal>> {
    const wanted = searches.map(({ signal }) => signal);
    const { values, page, dataOf } = this.#source;
    const keys = new Set(wanted.map(messageKey));
    const found = new Map<string, FirstSignal>();
    const known = wanted.every(isKeyed) ? this.#indexes.get(id) : undefined;
    let index = { ...(known ?? emptyIndex({})) };
    let position = known === undefined ? 0 : Math.min(known.end - 1, ...wanted.map((each) => positionIn(known, each)));
    for (;;) {
      const { records, isComplete } = await page(id, position);
      // A restart drops inbox records. So read the run's payload after each page, and start over if it has restarted.
      const data = await dataOf(id);
      if (data.restart?.id !== index.restartId || contradicts(index, position, records, isComplete)) {
        index = emptyIndex(data);
        position = index.end;
        found.clear();
        continue;
      }
      for (const record of records) {
        for (const message of packedItemsIn<Message>(record)) {
          if (message.kind !== 'signal' || isStrayCopy(data, message) || repeatsCopy(data, message)) continue;
          if (position >= index.end && isKeyed(message)) index.positions += `${digestOf(message)}${position} `;
          const key = messageKey(message);
          const fingerprint = (): string | undefined => values.unpack(message, ['fingerprint']).fingerprint;
          if (keys.has(key) && !found.has(key)) found.set(key, { isBeforeRestart: false, fingerprint });
        }
        position++;
      }
      if (position > index.end) [index.end, index.last] = [position, fingerprintOf([records.at(-1)])];
      if (!isComplete) continue;
      if (index.end - (data.restart?.inbox ?? 0) >= INDEXED_RECORDS_MIN) this.#indexes.set(id, index);
      else this.#indexes.delete(id);
      for (const signal of wanted.filter((each) => wasReceived(data, each))) {
        const fingerprint = (): string | undefined => receivedFingerprint(values, data, signal);
        found.set(messageKey(signal), { isBeforeRestart: true, fingerprint });
      }
      return found;
    }
  }
}

/** Returns the inbox position of the first indexed signal with the same `messageKey` as `signal`, or else infinity. */
function positionIn({ positions }: InboxIndex, signal: Signal): number {
  const digest = digestOf(signal);
  const at = positions.indexOf(digest);
  return at < 0 ? Number.POSITIVE_INFINITY : Number(positions.slice(at + digest.length, positions.indexOf(' ', at)));
}

/**
 * Whether `records`, a page of the inbox from position `from`, shows that an `InboxIndex` is outdated. That is the case
 * if the last indexed record is missing or has changed.
 */
function contradicts(
  { end, last }: InboxIndex,
  from: number,
  records: readonly string[],
  isComplete: boolean,
): boolean {
  if (last === undefined || from >= end) return false;
  const record = records[end - 1 - from];
  return record === undefined ? isComplete : fingerprintOf([record]) !== last;
}
