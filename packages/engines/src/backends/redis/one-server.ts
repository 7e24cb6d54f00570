/** A proxy sends a script where its first key leads. One that does not go by the braces lets a record be written on one server, and sought on another. */
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { type Run, scriptOf } from './client.ts';
import type { Keys } from './keys.ts';

/** KEYS any. */
const WHO = scriptOf(`return string.match(redis.call('info', 'server'), 'run_id:(%x+)')`);

/** Of two servers, all would lead to the same with one prefix in 30,000. */
const PROBES = 16;

const SPREAD =
  'Redis: keys with the same hash tag {…} are routed to different servers, so stored data would not be found again: configure the proxy to use hash tags (twemproxy: hash_tag: "{}", and not distribution: random)';

/** Resolves also when the servers do not say who they are. */
export async function checkOneServer(run: Run, keys: Keys): Promise<void> {
  // Some hashes hardly tell keys apart that are alike.
  const probes = Array.from({ length: PROBES }, (_, i) => keys.lease(fingerprintOf([i])));
  const areSeveral = async (): Promise<boolean> => {
    const servers = await Promise.all(probes.map((key) => run(WHO, [key]).catch(() => undefined)));
    return new Set(servers.filter(Boolean).map(String)).size > 1;
  };
  // Twice: one may just have taken the place of another.
  if ((await areSeveral()) && (await areSeveral())) throw new EngineError('refused', SPREAD);
}
