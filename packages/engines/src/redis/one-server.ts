/** A proxy sends a script where its first key leads. One that does not go by the braces lets a record be written on one server, and sought on another. */
import { EngineError } from '../engine-error.ts';
import { type Run, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';

/** KEYS any. */
const WHO = scriptOf(`return string.match(redis.call('info', 'server'), 'run_id:(%x+)')`);

/** Of two servers, all would lead to the same with one prefix in 30,000. */
const PROBES = 16;

const SPREAD =
  'Redis: keys with the same {…} lead to different servers, so that what was done is not found again: let the proxy go by the braces (twemproxy: hash_tag: "{}")';

/** Resolves also when the servers do not say who they are. */
export async function checkOneServer(run: Run, keys: Keys): Promise<void> {
  // Some hashes hardly tell keys apart by their ends.
  const probes = Array.from({ length: PROBES }, (_, i) => keys.lease(`${i} is asked for nothing`));
  const ask = (): Promise<string[]> => Promise.all(probes.map((key) => run(WHO, [key]).then(String))).catch(() => []);
  const servers = await ask();
  // Not when one has just taken the place of another.
  if (new Set(servers).size > 1 && (await ask()).join() === servers.join()) throw new EngineError('refused', SPREAD);
}
