import { MemberCountBarrier } from './member-count-barrier.ts';
import { GOSSIP_DEFAULTS } from './members.ts';
import { PeerFailureDetector } from './peer-failure-detector.ts';

/** @deprecated Use {@link MemberCountBarrier}. */
export const Gathering: typeof MemberCountBarrier = MemberCountBarrier;
/** @deprecated Use {@link MemberCountBarrier}. */
export type Gathering = MemberCountBarrier;

/** @deprecated Use {@link PeerFailureDetector}. */
export const Suspicions: typeof PeerFailureDetector = PeerFailureDetector;
/** @deprecated Use {@link PeerFailureDetector}. */
export type Suspicions = PeerFailureDetector;

/** @deprecated Use {@link GOSSIP_DEFAULTS}. */
export const PACE: typeof GOSSIP_DEFAULTS = GOSSIP_DEFAULTS;
