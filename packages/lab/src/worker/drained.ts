import type { WorldOptions } from '@quorate/sim/world';

/** Defined only in the worker's bundle, where `Promise` is `QueuedPromise`. */
const DRAIN = (Promise as { readonly drain?: () => void }).drain;

/**
 * Simulator options for the worker. The guard against real clocks is off: no other code runs there, and installing its
 * stubs at every step is slow.
 */
export const DRAINED: Pick<WorldOptions, 'drain' | 'guard'> = DRAIN === undefined ? {} : { drain: DRAIN, guard: false };
