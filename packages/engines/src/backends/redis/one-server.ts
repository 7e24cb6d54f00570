/**
 * A proxy routes a script by its first key. If it ignores hash tags, a record could be written on one server and read
 * on another.
 */

import { EngineError } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import type { Run } from './client.ts';
import type { Keys } from './keys.ts';
import { type Script, scriptOf } from './script.ts';

/** KEYS: any key. */
export const WHO: Script = scriptOf(`return string.match(redis.call('info', 'server'), 'run_id:(%x+)')`);

/** With two servers, all probes reach the same one for one prefix in 30,000. */
const PROBES = 16;

const SPREAD =
  'Redis: keys with the same hash tag {…} are routed to different servers, so stored data would not be found again: configure the proxy to use hash tags (twemproxy: hash_tag: "{}", and not distribution: random)';

/** Rejects if keys with one hash tag reach several servers. Resolves if the servers do not identify themselves. */
export async function checkOneServer(run: Run, keys: Keys): Promise<void> {
  // Use dissimilar keys, because some hash functions spread similar ones poorly.
  const probes = Array.from({ length: PROBES }, (_, i) => keys.lease(fingerprintOf([i])));
  const areSeveral = async (): Promise<boolean> => {
    const servers = await Promise.all(probes.map((key) => run(WHO, [key]).catch(() => undefined)));
    return new Set(servers.filter(Boolean).map(String)).size > 1;
  };
  // Check twice, because a failover may have happened during the first check.
  if ((await areSeveral()) && (await areSeveral())) throw new EngineError('refused', SPREAD);
}
