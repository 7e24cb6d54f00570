import type { Address } from '@quorate/env';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { CoreError } from '../../protocol/errors.ts';
import type { RangeRequest, RangeResponse } from '../../protocol/requests.ts';
import type { Core } from '../core.ts';
import type { UsersService } from '../users/users-service.ts';
import type { CommonVersion } from './common-version.ts';
import type { LeaderLeases } from './leader-leases.ts';
import type { LeaderView } from './leader-view.ts';
import type { ReadQueue } from './read-queue.ts';
import type { WriteQueue } from './write-queue.ts';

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
   * Reads a large range in slices, and passes `done` a response that is valid until the turn ends. Returns false, and
   * does nothing, if `readNow` would be fast enough.
   */
  readLong(request: RangeRequest, isAwaited: () => boolean, done: (answer: RangeResponse | CoreError) => void): boolean;
  /** Calls the listener after each turn's entries have been applied and their responses produced. */
  onApplied(listener: () => void): Disposable;
  /** Returns a member's native address, if it is known. */
  addressOf(member: NodeId | undefined): Address | undefined;
}
