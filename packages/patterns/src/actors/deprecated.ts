import { cycleOf } from './call-chain.ts';

/** @deprecated Use {@link cycleOf}. */
export const circleOf: typeof cycleOf = cycleOf;
