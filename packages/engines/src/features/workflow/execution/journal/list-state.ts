import { byteLength } from '../../../../runtime/values/size.ts';

/** Tracks how much of a run's journal or inbox the worker has read or written. */
export class ListState {
  /**
   * The position after the last record that the worker has read or written. The field `last` has that record's text.
   */
  length: number;
  last: string | undefined;
  /** The number of entries or messages, and their size. */
  count = 0;
  sizeBytes = 0;

  /** @param first The position of the first record. */
  constructor(first: number = 0) {
    this.length = first;
  }

  /** Advances past a record without counting it towards the run's limits. */
  skip(record: string): void {
    this.length++;
    this.last = record;
  }

  add(record: string, count: number): void {
    this.skip(record);
    this.count += count;
    this.sizeBytes += byteLength(record);
  }

  /**
   * Whether `record` equals the last known record. If their texts differ, both are normalised first, because a store
   * may reformat the JSON that was written.
   */
  endsWith(record: string | undefined): boolean {
    const normalised = (text: string = 'null'): string => JSON.stringify(JSON.parse(text));
    return record === this.last || normalised(record) === normalised(this.last);
  }
}
