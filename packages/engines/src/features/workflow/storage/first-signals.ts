/**
 * Finds the signal that a run takes among those with one key. An inbox accepts every repeat, and the run ignores all
 * but the first. So a sender writes its signal, and then compares it with the first.
 */
import { Batcher } from '@quorate/env/async';
import { LruMap } from '@quorate/patterns/resilience';
import { shown } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { otherContent } from '../../../runtime/identity.ts';
import type { Values } from '../../../runtime/values/values.ts';
import { type Message, messageKey, type RunData, type Signal } from './format.ts';
import { digestOf, isKeyed, isStrayCopy, receivedFingerprint, repeatsCopy, wasReceived } from './generations.ts';
import { BATCH } from './records.ts';

/** The most inboxes whose index is kept. An index takes about 20 bytes for each signal. */
const INDEXES_MAX = 64;
/** An inbox with fewer records gets no index, and is read whole each time. */
const INDEXED_RECORDS_MIN = 16;

/** The first signal with a key. */
export interface FirstSignal {
  /** Set if the run has restarted since it received the signal. */
  readonly isBeforeRestart: boolean;
  /** Returns its fingerprint, if it has one. Throws if that cannot be decoded. */
  fingerprint(): string | undefined;
}

export interface InboxSource {
  readonly values: Values;
  /** Reads one page of an inbox. */
  page(id: string, from: number): Promise<{ readonly records: readonly string[]; readonly isComplete: boolean }>;
  dataOf(id: string): Promise<Pick<RunData, 'restart'>>;
}

/** What has been read of one generation's inbox. Without it, each signal of a run would read all earlier ones. */
interface InboxIndex {
  readonly restartId: string | undefined;
  /** The position after the last record. */
  end: number;
  /** The digest of that record. After a failover, or for a later run with the same id, another is in its place. */
  last: string | undefined;
  /** For each signal with a `dedupeKey`: its digest, the position of its record, and a space. */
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

/** Throws `mismatch` if both fingerprints exist and differ. */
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

  /** Returns the first signal of the job with the key of `signal`, or undefined if it has none. */
  find(id: string, signal: Signal): Promise<FirstSignal | undefined> {
    return this.#searches.add({ id, signal });
  }

  /** Returns the first signals by their keys. */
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
      // A restart drops records, so a page counts only if the generation is still the same afterwards.
      const data = await dataOf(id);
      if (data.restart?.id !== index.restartId || contradicts(index, position, records, isComplete)) {
        index = emptyIndex(data);
        position = index.end;
        found.clear();
        continue;
      }
      for (const record of records) {
        for (const message of JSON.parse(record) as Message[]) {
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

/** Returns the position of the first record with the signal's key, or infinity. */
function positionIn({ positions }: InboxIndex, signal: Signal): number {
  const digest = digestOf(signal);
  const at = positions.indexOf(digest);
  return at < 0 ? Number.POSITIVE_INFINITY : Number(positions.slice(at + digest.length, positions.indexOf(' ', at)));
}

/** Whether a page shows that the last record of the index is no longer stored. */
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
