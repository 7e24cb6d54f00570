import type { Instant } from '@quorate/patterns/base';
import type { Raft, RaftOptions, RaftRestart } from '@quorate/patterns/consensus/raft';

/** The part of a Raft node that the host uses: `Raft` from the patterns, or a faulty variant in tests. */
export type RaftKernel = Pick<Raft, 'step' | 'deadline' | 'status'>;

export type CreateKernel = (options: RaftOptions, restart: RaftRestart, now: Instant) => RaftKernel;
