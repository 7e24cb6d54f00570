/** Finds out what a server forbids in Lua scripts. Some hosted services and compatible servers restrict them. */
import { readFileSync } from 'node:fs';
import type { BackendUse } from '../../ports/backend.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError, messageOf } from '../../runtime/errors/engine-error.ts';
import { codeOf, type Run } from './client.ts';
import { type Script, scriptOf } from './script.ts';

const TRY = readFileSync(new URL('./lua/check-scripts.lua', import.meta.url), 'utf8');

interface Need {
  readonly uses: readonly BackendUse[];
  /** A Lua expression that uses it. */
  readonly attempt: string;
  readonly problem: string;
}

const ALL_USES: readonly BackendUse[] = ['cache', 'state', 'work', 'queues', 'streams'];

const NEEDS: Readonly<Record<string, Need>> = {
  scripts: {
    uses: ALL_USES,
    attempt: '1',
    problem: 'are rejected: allow them, grant the user +@scripting, or use another server',
  },
  time: {
    uses: ALL_USES,
    attempt: "redis.pcall('time')",
    problem: 'cannot call TIME, which every feature but pub/sub needs: grant the user +time, or use another server',
  },
  keys: {
    uses: ['queues', 'streams'],
    attempt: "redis.pcall('exists', KEYS[1] .. ':undeclared')",
    problem:
      'cannot use undeclared keys, which queues, workflows and streams need: allow them (Dragonfly: --default_lua_flags=allow-undeclared-keys), or use another server',
  },
  json: {
    uses: ['queues', 'streams'],
    attempt: 'cjson.encode(1)',
    problem: 'lack the library cjson, which queues, workflows and streams need: use another server',
  },
  packing: {
    uses: ['queues'],
    attempt: "struct.pack('B', 1) .. cmsgpack.pack(1)",
    problem: 'lack the libraries struct and cmsgpack, which queues and workflows need: use another server',
  },
};

/** A cluster refuses undeclared keys while their slot moves. */
const TEMPORARY = /non local key|TRYAGAIN|CLUSTERDOWN/;
const DENIED = /can't run this command|no permissions/;
const SCRIPTS_DENIED = /'eval/i;

function checkOf(names: readonly string[]): Script {
  const attempts = names.map((name) => `try('${name}', function() return ${NEEDS[name]!.attempt} end)`);
  return scriptOf(TRY, ...attempts, 'return failures');
}

const CHECK_ALL = checkOf(Object.keys(NEEDS));

/** Tries one need, or all. Returns the name of each need that has failed, followed by its error. */
async function failuresOf(run: Run, key: string, need?: string): Promise<string[]> {
  try {
    const reply = await run(need === undefined ? CHECK_ALL : checkOf([need]), [key]);
    return Array.isArray(reply) ? reply.map(String) : [];
  } catch (error) {
    const { cause, reason } = error as EngineError;
    const [code, text] = [codeOf(cause), messageOf(cause)];
    if (isTransient(error) || reason === 'login-rejected' || code === undefined || code === 'MOVED') throw error;
    if (reason === 'permission-denied' && !SCRIPTS_DENIED.test(text)) return [];
    if (need !== undefined) return [need, text];
    // Some servers read a script before they run it, and reject all of it for one line.
    return (await Promise.all(Object.keys(NEEDS).map((name) => failuresOf(run, key, name)))).flat();
  }
}

/** Returns the error for each use that the server cannot hold. It is empty if this user may not access `key`. */
export async function scriptRefusals(run: Run, key: string): Promise<Map<BackendUse, EngineError>> {
  const failures = await failuresOf(run, key);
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
