import { HandoffThrottle, type HandoffThrottleOptions } from './handoff-throttle.ts';

/** @deprecated Use {@link HandoffThrottle}. */
export const HandoffPace: typeof HandoffThrottle = HandoffThrottle;
/** @deprecated Use {@link HandoffThrottle}. */
export type HandoffPace = HandoffThrottle;
/** @deprecated Use {@link HandoffThrottleOptions}. */
export type HandoffPaceOptions = HandoffThrottleOptions;
