/** What the engine keeps, and under which keys. */

import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkName } from '../../runtime/validation/arguments.ts';

export interface Keys {
  /** The last token or revision that was given to anybody. One for all, so that names which nobody uses any more leave nothing behind. */
  readonly last: string;
  readonly revisions: string;
  readonly values: string;
  readonly index: string;
  /** When records may go. */
  readonly expiry: string;
  /** No key, but the channel on which those who wait are told that it is their turn. */
  readonly turns: string;
  lease(name: string): string;
  waiting(name: string): string;
  log(name: string): string;
  removal(id: string): string;
  meter(name: string): string;
  quota(name: string): string;
}

/**
 * A cluster looks at what stands in braces to choose a node. A record is written in one step with the judgement about its writer's lease, whatever the name of
 * that, so all of them share the node of the prefix. Only limits stand alone; their names, which may contain braces too, choose the node.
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
    turns: `${tag}:turns`,
    lease: (name) => `${tag}:lease:${name}`,
    waiting: (name) => `${tag}:waiting:${name}`,
    log: (name) => `${tag}:log:${name}`,
    removal: (id) => `${tag}:removal:${id}`,
    meter: (name) => `${prefix}:meter:${name}`,
    quota: (name) => `${prefix}:quota:${name}`,
  };
}
