import type { CoreError } from '../../../protocol/errors.ts';
import { coreError } from '../../../protocol/messages.ts';
import type { RaftGroup } from '../../../raft/types.ts';
import { fromGroupError } from '../group-errors.ts';
import type { LeaderView } from '../leader/leader-view.ts';

/** Work to run once this node has applied everything that was acknowledged before the job was added. */
export interface ReadJob {
  /** Called with an error if the barrier failed, in which case nothing may be read. */
  ready(error: CoreError | undefined): void;
}

/** Maximum number of waiting jobs across all clients. More are refused with `too-many-requests`. */
export const READS_WAITING_MAX = 131_072;

/** Queues linearizable reads. All reads of one event-loop turn share a barrier (Ongaro's thesis, section 6.4). */
export class ReadQueue {
  readonly #group: RaftGroup;
  readonly #view: Pick<LeaderView, 'leads' | 'term'>;
  #waiting = 0;
  #settledTerm = -1;

  constructor(group: RaftGroup, view: Pick<LeaderView, 'leads' | 'term'>) {
    this.#group = group;
    this.#view = view;
  }

  /**
   * Whether this node leads and has applied all entries from earlier terms. Its state then includes every acknowledged
   * write, provided that a later barrier confirms the same term.
   */
  get settled(): boolean {
    return this.#view.leads && this.#view.term === this.#settledTerm;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** Queues the job, or returns the reason why it is refused. */
  add(job: ReadJob): CoreError | undefined {
    if (this.#waiting >= READS_WAITING_MAX) return coreError('too-many-requests');
    this.#waiting += 1;
    const term = this.#view.leads ? this.#view.term : -1;
    this.#group.readBarrier((error) => {
      this.#waiting -= 1;
      if (term > this.#settledTerm && error === undefined && this.#view.leads && this.#view.term === term) {
        this.#settledTerm = term;
      }
      job.ready(error === undefined ? undefined : fromGroupError(error));
    });
    return undefined;
  }
}
