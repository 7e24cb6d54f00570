import type { Address } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreError } from '../../protocol/errors.ts';
import type { RangeRequest, RangeResponse } from '../../protocol/requests.ts';
import type { Core } from '../core.ts';
import type { CoreMachine, Reply } from '../machine/index.ts';
import type { UsersService } from '../users/users-service.ts';
import type { LeaderLeases } from './leader/leader-leases.ts';
import type { LeaderView } from './leader/leader-view.ts';
import type { CommonVersion } from './membership/common-version.ts';
import type { ReadQueue } from './reads/read-queue.ts';
import type { SlicedJobs } from './sliced-jobs.ts';
import type { WriteQueue } from './writes/write-queue.ts';

/** The parts of the core that the native server uses directly, to avoid a promise per request. */
export interface CoreBackend {
  readonly core: Core;
  readonly view: LeaderView;
  readonly writes: WriteQueue;
  readonly reads: ReadQueue;
  readonly leaderLeases: LeaderLeases;
  readonly commonVersion: CommonVersion;
  readonly users: UsersService;
  /** The latest revision that this node has applied. */
  readonly revision: number;
  /** This node's compact revision, or −1 if nothing was ever compacted. */
  readonly compactRevision: number;
  /** Reads this node's current state. */
  readNow(request: RangeRequest): RangeResponse | CoreError;
  /**
   * Reads this node's current state, in slices if necessary. `done` may be called synchronously, with a reply that is
   * valid until the turn ends. `checkSize` can refuse a large response before it is encoded.
   */
  readReply(
    request: RangeRequest,
    checkSize: (bytes: number) => CoreError | undefined,
    isAwaited: () => boolean,
    done: (answer: Reply | CoreError) => void,
  ): void;
  /** This node's state, for checks before a write is submitted. */
  readonly state: Pick<CoreMachine, 'rangeBytes' | 'checkTxnCost'>;
  readonly quota: { readonly hasReserve: boolean };
  readonly slices: SlicedJobs;
  /** Calls the listener after each turn's entries have been applied and their responses produced. */
  onApplied(listener: () => void): Disposable;
  /** Returns a member's native address, if it is known. */
  addressOf(member: NodeId | undefined): Address | undefined;
}
