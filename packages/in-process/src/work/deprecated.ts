import type { OutboxRelay } from './outbox-options.ts';

/** @deprecated Use {@link OutboxRelay}. */
export type OutboxSender = OutboxRelay;
