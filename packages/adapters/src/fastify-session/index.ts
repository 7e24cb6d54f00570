export type { ExpiringValues } from '../expiring-values.ts';
export type { SessionOptions } from '../sessions.ts';
export { SessionStore } from './session-store.ts';
