/**
 * The wait at startup, during which a node finds its peers and fetches the data that it lacks. If the data takes
 * longer, the node starts anyway, and `completeness.ts` makes reads wait for the rest.
 */
import type { Env } from '@quorate/env';
import { sleep, waitAtMost } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { Members } from '../../membership/index.ts';
import type { StoreDisk } from '../disk/store-disk.ts';
import type { Replicator } from '../replication/replicator.ts';

/** Time for a running seed to respond. */
const DISCOVERY_MS = 300;
/** The same for an empty disk, which may replace a lost one. Also the time for connecting to discovered members. */
const CONNECT_MS = 1000;
const POLL_MS = 10;
/** Maximum wait for the peers' data. */
const SYNC_MS = 10_000;

export interface BootstrapOptions {
  readonly members: Members;
  readonly replicator: Replicator;
  readonly disk: StoreDisk | undefined;
  readonly seeds: readonly string[];
}

export async function bootstrap(env: Env, { members, replicator, disk, seeds }: BootstrapOptions): Promise<void> {
  if (disk?.forgotten !== undefined) return repair(env, replicator);
  if (seeds.every((seed) => seed === members.self)) return;
  // Latched, because a peer can exit right after sending its data and still be listed for some seconds.
  let hasSynced = replicator.heard.size > 0;
  const listening = replicator.onHeard(() => {
    hasSynced = true;
  });
  // Wait the full time, because the first peer to respond may have just started and be empty too.
  await sleep(env, DISCOVERY_MS);
  const until = async (forMs: number, isDone: () => boolean): Promise<void> => {
    const end = Instant.add(env.clock.monotonic(), forMs);
    while (!isDone() && env.clock.monotonic() < end) await sleep(env, POLL_MS);
  };
  if (disk?.isNew === true) await until(CONNECT_MS - DISCOVERY_MS, () => members.others.size > 0);
  const { heard, reachable } = replicator;
  // A listed member may be dead without anyone having noticed, so this wait is short.
  await until(CONNECT_MS, () => reachable.size >= members.others.size);
  await until(SYNC_MS, () => members.others.size === 0 || (hasSynced && heard.size === reachable.size));
  listening[Symbol.dispose]();
}

/** Waits for the data that a damaged disk has lost, for as long as some keeps arriving. */
async function repair(env: Env, replicator: Replicator): Promise<void> {
  const caughtUp = replicator.catchUp();
  const { counts, heard, reachable } = replicator;
  for (let received = -1; received < counts.changesReceived;) {
    received = counts.changesReceived;
    await waitAtMost(env, SYNC_MS, caughtUp);
    if (heard.size === reachable.size) return;
  }
}
