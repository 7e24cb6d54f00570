/** Finds out what a server forbids in Lua scripts. Some hosted services and compatible servers restrict them. */
import { readFileSync } from 'node:fs';
import type { BackendUse } from '../../ports/backend.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Run } from './client.ts';
import { scriptOf } from './script.ts';

const CHECK = scriptOf(readFileSync(new URL('./lua/check-scripts.lua', import.meta.url), 'utf8'));

interface Need {
  readonly uses: readonly BackendUse[];
  readonly problem: string;
}

/** By the names in the script. */
const NEEDS: Readonly<Record<string, Need>> = {
  time: {
    uses: ['cache', 'state', 'work', 'queues', 'streams'],
    problem: 'cannot call TIME, which every feature but pub/sub needs: grant the user +time, or use another server',
  },
  keys: {
    uses: ['queues', 'streams'],
    problem:
      'cannot use undeclared keys, which queues, workflows and streams need: allow them (Dragonfly: --default_lua_flags=allow-undeclared-keys), or use another server',
  },
  json: {
    uses: ['queues', 'streams'],
    problem: 'lack the library cjson, which queues, workflows and streams need: use another server',
  },
  packing: {
    uses: ['queues'],
    problem: 'lack the libraries struct and cmsgpack, which queues and workflows need: use another server',
  },
};

/** A cluster refuses undeclared keys while their slot moves. */
const TEMPORARY = /non local key|TRYAGAIN|CLUSTERDOWN/;
const DENIED = /can't run this command|no permissions/;

/** Returns the error for each use that the server cannot hold. It is empty if this user may not access `key`. */
export async function scriptRefusals(run: Run, key: string): Promise<Map<BackendUse, EngineError>> {
  const reply = await run(CHECK, [key]).catch((error: unknown) => {
    if (isTransient(error)) throw error;
  });
  const failures = Array.isArray(reply) ? reply.map(String) : [];
  const refusals = new Map<BackendUse, EngineError>();
  for (let at = 0; at < failures.length; at += 2) {
    const [need, text = ''] = [NEEDS[failures[at]!], failures[at + 1]];
    if (need === undefined || TEMPORARY.test(text)) continue;
    const refusal = new EngineError('refused', `Redis: scripts on this server ${need.problem} (${text})`, {
      reason: DENIED.test(text) ? 'permission-denied' : 'scripts-unsupported',
    });
    for (const use of need.uses) if (!refusals.has(use)) refusals.set(use, refusal);
  }
  return refusals;
}
