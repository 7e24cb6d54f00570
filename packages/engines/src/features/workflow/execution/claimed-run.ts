import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import type { Definition } from '../definition/options.ts';
import type { RunData } from '../storage/format/run.ts';
import type { RunStore } from '../storage/run-store.ts';
import type { ListsAtClaim } from './journal/lists-at-claim.ts';

/** The run that a worker has claimed. */
export interface ClaimedRun {
  readonly definition: Definition;
  readonly store: RunStore;
  /** The id that the application gave the run. */
  readonly id: string;
  readonly data: RunData;
  readonly jobId: string;
  readonly claimId: string;
  readonly ttlMs: number;
  readonly listsAtClaim: ListsAtClaim;
  /** Whether this worker has stopped executing the run. Nothing more is written then. */
  readonly isOver: boolean;
  /** Describes this claim of the run for warnings. */
  readonly describe: () => StoredWork;
  /** Ends the activation if its claim may have expired, as after a pause of the process. */
  checkClaim(): void;
  /** Keeps the renewals of the claim from conflicting with a transaction that is about to begin. */
  prepareTransaction(hasConflicted: boolean): Promise<void>;
}
