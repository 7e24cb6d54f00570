import { ConnectionLimiter } from './connection-limiter.ts';

/** @deprecated Use {@link ConnectionLimiter}. */
export const ClientPlaces: typeof ConnectionLimiter = ConnectionLimiter;
/** @deprecated Use {@link ConnectionLimiter}. */
export type ClientPlaces = ConnectionLimiter;
