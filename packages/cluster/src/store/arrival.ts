/** Before a process answers anybody it asks the others for what it lacks: else who is logged in would not be there, and who logs out there would stay. */
import type { Env } from '@quorate/env';
import type { Members } from '../membership/index.ts';
import type { StoreDisk } from './disk/store-disk.ts';
import type { Replicator } from './replicator.ts';
import { Waiting } from './waiting.ts';
import { within } from './within.ts';

/** In which a seed answers that is there. Every first process of all waits so long. */
const LOOK_MS = 300;
/** The same for an empty disk, which may be one that was replaced. */
const LOOK_WITH_DISK_MS = 1000;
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
    return within(env, CATCH_UP_MS, remembered);
  }
  if (seeds.every((seed) => seed === members.self)) return;
  const caughtUp = new Waiting();
  const hearing = replicator.onHeard(() => {
    if (replicator.heard.size === replicator.reachable.size) caughtUp.resolve();
  });
  await within(env, disk?.isNew === true ? LOOK_WITH_DISK_MS : LOOK_MS, caughtUp.done);
  if (members.others.size > 0) await within(env, CATCH_UP_MS, caughtUp.done);
  hearing[Symbol.dispose]();
}
