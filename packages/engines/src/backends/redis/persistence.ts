/**
 * Refuses to store work on a server that would lose it in a restart. Only the first use of an empty prefix decides: a
 * replica that has just been promoted has no replica of its own, and refusing it would turn a failover into an outage.
 */

import { readFileSync } from 'node:fs';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Run } from './client.ts';
import { scriptOf } from './script.ts';

const CHECK = scriptOf(readFileSync(new URL('./lua/check-persistence.lua', import.meta.url), 'utf8'));

const UNSAFE =
  "Redis: this server has neither an append-only file nor a replica, so a crash would lose accepted jobs, events and results: set appendonly to yes, or accept that with { persistence: 'accept' }, or ?persistence=accept in a backend URL";

/** Resolves to undefined if the server is safe for work, or does not tell. */
export async function persistenceRefusal(
  run: Run,
  prefix: string,
  use: 'work' | 'other',
): Promise<EngineError | undefined> {
  const keys = ['persistence', 'last', 'queues', 'streams'].map((name) => `{${prefix}}:${name}`);
  const verdict = await run(CHECK, keys, [use]).catch((error: unknown) => {
    if (use === 'work' && isTransient(error)) throw error;
  });
  return String(verdict) === 'missing' ? new EngineError('refused', UNSAFE) : undefined;
}
