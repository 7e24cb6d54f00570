/** The names that features use for themselves. Under one of them, the application would share or block their state. */
import { invalid, shown } from '../errors/engine-error.ts';

/** What the application names. */
type Kind = 'lock' | 'semaphore' | 'limit' | 'queue' | 'stream' | 'key';

const RESERVED: Readonly<Record<Kind, RegExp>> = {
  lock: /^(?:cache|cells|ids|instances|job|once|outbox|read-write|saga|semaphore)\//,
  semaphore: /^(?:readers|workflow-key|workflow-step)\//,
  limit: /^queue\//,
  queue: /^(?:quorate|workflow|workflow-signals)\//,
  stream: /\/dead\//,
  /** The keys of the idempotency middleware. */
  key: /^request (?=\[|[\da-f]{32,}$)/,
};

/** The pattern as a regular expression of PostgreSQL. It has no question mark, which Knex would replace. */
export const reservedPatternOf = (kind: 'queue' | 'stream'): string =>
  RESERVED[kind].source.replaceAll('(?:', '(').replaceAll('\\/', '/');

/** Returns `name`, and throws if it is reserved. A name that is not a string is left to `checkName`. */
export function refuseReserved(kind: Kind, name: string): string {
  const part = typeof name === 'string' ? RESERVED[kind].exec(name)?.[0] : undefined;
  if (part === undefined) return name;
  throw invalid(
    `the ${kind} ${shown(name)} could collide with one that Quorate uses itself: choose a name without '${part}'`,
  );
}
