import { KvError } from '../store.ts';

/** What a workload records of every call. It has the shape that the checkers of `quorate/sim` expect. */
export interface RecordedCall {
  /** The caller's name. */
  readonly client: number | string;
  /** A call stays `unknown` until it returns, which the call of a crashed client never does. */
  outcome: 'committed' | 'aborted' | 'unknown';
  /** The sequence number of the call. */
  readonly call: number;
  /** The sequence number of the response, or Infinity. */
  return: number;
  /** Why the call failed, if it did. */
  error?: KvError;
}

/** Numbers the calls and responses of all clients in one sequence. */
export class Recorder {
  #sequence = 0;

  begin(client: number | string): RecordedCall {
    return { client, outcome: 'unknown', call: this.#sequence++, return: Infinity };
  }

  /** Records the outcome of `run`, which resolves with whether it committed. Only a `KvError` is caught. */
  async finish(record: RecordedCall, run: () => Promise<boolean>): Promise<void> {
    try {
      record.outcome = (await run()) ? 'committed' : 'aborted';
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      record.error = error;
      if (error.outcome === 'unknown') return;
      record.outcome = 'aborted';
    }
    record.return = this.#sequence++;
  }
}
