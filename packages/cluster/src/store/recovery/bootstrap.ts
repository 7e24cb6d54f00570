/** Before a process answers anybody it asks the others for what it lacks: else who is logged in would not be there, and who logs out there would stay. */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { Members } from '../../membership/index.ts';
import type { StoreDisk } from '../disk/store-disk.ts';
import type { Replicator } from '../replication/replicator.ts';
import { pause, within } from '../replication/within.ts';

/** In which a seed answers that is there. */
const LOOK_MS = 300;
/** The same for an empty disk, which may be one that was replaced; and for connections to those who are said to be there. */
const PATIENCE_MS = 1000;
const AGAIN_MS = 10;
/** Beyond that others are down too, or there is very much: the rest comes while the process serves. */
const CATCH_UP_MS = 10_000;

export interface Arriving {
  readonly members: Members;
  readonly replicator: Replicator;
  readonly disk: StoreDisk | undefined;
  readonly seeds: readonly string[];
}

export async function arrive(env: Env, { members, replicator, disk, seeds }: Arriving): Promise<void> {
  if (disk?.forgotten !== undefined) {
    const remembered = replicator.catchUp().then((isWhole) => (isWhole ? disk.remembered() : undefined));
    const { counts, heard, reachable } = replicator;
    // For as long as it is coming: else keys would be missed that somebody within reach has.
    for (let received = -1; received < counts.changesReceived; ) {
      received = counts.changesReceived;
      await within(env, CATCH_UP_MS, remembered);
      if (heard.size === reachable.size) return;
    }
    return;
  }
  if (seeds.every((seed) => seed === members.self)) return;
  // It may end right afterwards, and count as there for some seconds more.
  let hasHeard = replicator.heard.size > 0;
  const hearing = replicator.onHeard(() => {
    hasHeard = true;
  });
  // Not only until somebody answers: that may be another one who has just started, and has nothing either.
  await pause(env, LOOK_MS);
  const until = async (forMs: number, isDone: () => boolean): Promise<void> => {
    const end = Instant.add(env.clock.monotonic(), forMs);
    while (!isDone() && env.clock.monotonic() < end) await pause(env, AGAIN_MS);
  };
  if (disk?.isNew === true) await until(PATIENCE_MS - LOOK_MS, () => members.others.size > 0);
  const { heard, reachable } = replicator;
  // One of them may be dead, which nobody knows yet.
  await until(PATIENCE_MS, () => reachable.size >= members.others.size);
  await until(CATCH_UP_MS, () => members.others.size === 0 || (hasHeard && heard.size === reachable.size));
  hearing[Symbol.dispose]();
}
