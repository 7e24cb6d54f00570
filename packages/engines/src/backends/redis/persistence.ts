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
