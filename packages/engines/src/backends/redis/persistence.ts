/**
 * Refuses to store work on a server that would lose it in a restart. Only the first use of an empty prefix decides: a
 * replica that has just been promoted has no replica of its own, and refusing it would turn a failover into an outage.
 */
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { type Run, scriptOf } from './client.ts';

/**
 * KEYS: the verdict, then keys that show earlier use. ARGV: `work` if work is about to be stored. Returns `missing` if
 * the server is unsafe. That verdict is stored, because locks may fill the prefix before the first job is added. It is
 * checked again each time, whereas `ok` is final.
 */
const CHECK = scriptOf(`
local verdict = redis.call('get', KEYS[1])
if verdict == 'ok' or not verdict and redis.call('exists', unpack(KEYS, 2)) > 0 then return 'ok' end
local function reports(section, field)
  local info = redis.pcall('info', section)
  return type(info) == 'string' and string.find(info, field, 1, true)
end
local isMissing = reports('persistence', 'aof_enabled:0') and reports('replication', 'connected_slaves:0')
  and reports('replication', 'role:master')
verdict = isMissing and 'missing' or 'ok'
if isMissing or ARGV[1] == 'work' then redis.pcall('set', KEYS[1], verdict) end
return verdict`);

const UNSAFE =
  "Redis: this server has neither an append-only file nor a replica, so a crash would lose accepted jobs, events and results: set appendonly to yes, or accept that with { persistence: 'accept' }";

/** Rejects if `use` is `work` and the server is unsafe. Resolves if the server does not tell. */
export async function checkPersistence(run: Run, prefix: string, use: 'work' | 'other'): Promise<void> {
  const keys = ['persistence', 'last', 'queues', 'streams'].map((name) => `{${prefix}}:${name}`);
  const verdict = await run(CHECK, keys, [use]).catch((error: unknown) => {
    if (use === 'work' && isTransient(error)) throw error;
  });
  if (use === 'work' && String(verdict) === 'missing') throw new EngineError('refused', UNSAFE);
}
