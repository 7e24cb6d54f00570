import { workflowCallKey } from '@quorate/patterns/workflow';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import type { Entry } from '../../storage/format/run.ts';

/** What statistics and listings need to know of a journal. */
export class JournalSummary {
  /** When the first recorded call began. */
  beganAtMs: number | undefined;
  /** The last errors of the calls that wait for another attempt. */
  #retrying: Map<string, ErrorDetails> | undefined;

  add(entry: Entry): void {
    this.beganAtMs ??= entry.atMs - (('call' in entry && entry.tookMs) || 0);
    if (!('call' in entry) || entry.kind === 'running' || entry.kind === 'waiting') return;
    if (entry.kind !== 'retry') this.#retrying?.delete(workflowCallKey(entry.call));
    else this.#retrying = (this.#retrying ?? new Map()).set(workflowCallKey(entry.call), entry.error);
  }

  get retriedError(): ErrorDetails | undefined {
    return this.#retrying?.values().next().value;
  }
}
