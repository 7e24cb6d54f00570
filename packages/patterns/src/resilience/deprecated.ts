import { isTransientStatus } from './http-failure.ts';
import type { GiveUpReason } from './retry.ts';

/** @deprecated Use {@link isTransientStatus}. */
export const isPassingStatus: typeof isTransientStatus = isTransientStatus;
/** @deprecated Use {@link GiveUpReason}. */
export type WhyLast = GiveUpReason;
