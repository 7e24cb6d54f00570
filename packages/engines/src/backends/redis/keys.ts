/** The layout of Quorate's keys in Redis. */

import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

export interface Keys {
  /** The last token or revision issued. One counter serves all names, so that an unused name leaves no key behind. */
  readonly last: string;
  readonly revisions: string;
  readonly values: string;
  readonly index: string;
  /** When each record expires. */
  readonly expiry: string;
  /** The pub/sub channel that tells a waiter that a lease is being handed over to it. */
  readonly handovers: string;
  lease(name: string): string;
  waiting(name: string): string;
  log(name: string): string;
  removal(id: string): string;
  meter(name: string): string;
  quota(name: string): string;
  window(name: string): string;
}

/**
 * Redis Cluster chooses a node by the hash tag in braces. A fenced write checks its lease atomically, whatever the
 * lease's name, so all these keys share the prefix's node. Only rate limits are spread, by their names, which may
 * contain braces too.
 */
export function keysIn(prefix: string): Keys {
  if (checkName(prefix, 'prefix') === '' || /[{}]/.test(prefix))
    throw invalid(`prefix must be a non-empty string without braces, not ${shown(prefix)}`);
  const tag = `{${prefix}}`;
  return {
    last: `${tag}:last`,
    revisions: `${tag}:revisions`,
    values: `${tag}:values`,
    index: `${tag}:index`,
    expiry: `${tag}:expiry`,
    handovers: `${tag}:turns`,
    lease: (name) => `${tag}:lease:${name}`,
    waiting: (name) => `${tag}:waiting:${name}`,
    log: (name) => `${tag}:log:${name}`,
    removal: (id) => `${tag}:removal:${id}`,
    meter: (name) => `${prefix}:meter:${name}`,
    quota: (name) => `${prefix}:quota:${name}`,
    window: (name) => `${prefix}:window:${name}`,
  };
}
