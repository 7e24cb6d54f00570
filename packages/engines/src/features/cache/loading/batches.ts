import type { LeaseStore, RecordStore } from '../../../ports/backend.ts';
import { batchedRecords } from '../../../runtime/async/batched-records.ts';
import type { Context } from '../../../runtime/context.ts';
import { afterMicrotasks } from '../../../runtime/process/microtasks.ts';
import { batchedAcquirer } from '../../lock/batched-acquirer.ts';

/** Merges the concurrent lookups of a coordinator's caches, which would otherwise occupy the whole connection pool. */
export class LookupBatches {
  readonly leases: Pick<LeaseStore, 'acquire'>;
  readonly records: Pick<RecordStore, 'get'>;

  constructor({ backend: { leases, records } }: Context<unknown>) {
    const acquirer = batchedAcquirer(leases);
    this.leases = acquirer ?? leases;
    // A read follows the response for its lease, so reads coincide only if those responses do.
    this.records = (acquirer && batchedRecords(records, { defer: afterMicrotasks })) ?? records;
  }
}
