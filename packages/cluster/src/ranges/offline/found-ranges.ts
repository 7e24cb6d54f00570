/**
 * Writes one member's `ranges` directory for a new cluster that starts with data, after a restore or a recovery.
 *
 * Every founding member runs this by itself. They agree on the directory because it depends only on the plan and the
 * keys, so nothing here may depend on a node's own settings.
 */
import type { Env } from '@quorate/env';
import type { NodeId, SnapshotMark } from '@quorate/patterns/consensus/raft';
import { beginLog, FOUNDING_INDEX, writeFoundingSnapshot } from '../../raft/persistence/offline.ts';
import { makeDurableDirectory } from '../../storage/durable-directory.ts';
import { GroupId, type LogOwner, openSnapshotStore } from '../../storage/index.ts';
import { DirectoryMachine } from '../directory/directory-machine.ts';
import { RangeSnapshots } from '../machine/range-snapshots.ts';
import { RangeState } from '../machine/range-state.ts';
import { VersionStore } from '../machine/version-store.ts';
import type { KeyVersion } from '../protocol/commands.ts';
import { DIRECTORY_GROUP, FIRST_RANGE, type Group } from '../protocol/directory.ts';
import type { Founding } from '../protocol/messages.ts';
import { KEY_END, NO_KEYS } from '../protocol/spans.ts';
import { TICKS_PER_MS } from '../protocol/transactions.ts';
import { type ReplicaRecord, saveManifest } from '../replicas/manifest.ts';

/** Half of the default limit, so that the ranges neither split nor merge when they start. */
const RANGE_BYTES = 32 * 1024 * 1024;

export interface RangesPlan {
  /** All founding members, in the same order on each of them. */
  readonly members: readonly number[];
  readonly replicas: number;
  readonly timestamps: Founding['timestamps'];
  /** The boundaries that an operator had chosen, in order. */
  readonly pinned: readonly string[];
  /** New timestamps start above this, and above those of the keys. */
  readonly boundMs: number;
}

export function foundingOf(plan: RangesPlan): Founding {
  return { founders: placementOf(DIRECTORY_GROUP, plan), timestamps: plan.timestamps };
}

/** `pages` hold one version of each key, in key order. Resolves with the number of keys. */
export async function foundRanges(
  env: Env,
  path: string,
  owner: LogOwner,
  plan: RangesPlan,
  pages: AsyncIterable<readonly KeyVersion[]>,
): Promise<number> {
  await makeDurableDirectory(env.disk, path);
  const snapshots = await openSnapshotStore(env, `${path}/snapshots`, owner);
  const groups: Group[] = [];
  const replicas: ReplicaRecord[] = [];
  const marks = new Map<GroupId, SnapshotMark>();
  const place = (id: number, { start, end }: RangeState['span']): Group => {
    const hosts = placementOf(id, plan);
    const isPinned = plan.pinned.includes(start);
    groups.push({ id, start, end, replicas: hosts, hosts, changedAt: 1, isFounding: false, isPinned });
    return groups.at(-1)!;
  };
  const store = async ({ id, hosts }: Group, chunks: AsyncIterable<Uint8Array>): Promise<void> => {
    if (!hosts.includes(owner.nodeId)) return;
    const slot = GroupId.of(replicas.length + 1);
    replicas.push({ group: id, slot, founders: [] });
    marks.set(slot, await writeFoundingSnapshot(snapshots, slot, hosts as NodeId[], chunks));
  };

  const directoryGroup = place(DIRECTORY_GROUP, NO_KEYS);
  let [nextGroup, keys, boundMs] = [FIRST_RANGE, 0, plan.boundMs];
  for await (const state of statesOf(pages, plan.pinned)) {
    keys += state.versions.usage.keys;
    boundMs = Math.max(boundMs, Math.floor(state.safeTime / TICKS_PER_MS) + 1);
    await store(place(nextGroup++, state.span), new RangeSnapshots(undefined).stream(state));
  }
  const machine = new DirectoryMachine();
  machine.boundMs = boundMs;
  machine.directory = { version: 1, timestamps: plan.timestamps, nextGroup, groups, transfers: [], draining: [] };
  await store(directoryGroup, machine.snapshot());
  await beginLog(env, `${path}/log`, owner, marks);
  // A node with an engine moves the keys there at its first start.
  await saveManifest(env.disk, path, { version: 1, nextSlot: replicas.length + 1, hasEngine: false, replicas });
  return keys;
}

/** Each group starts one member further, which spreads replicas and leaders evenly. */
function placementOf(group: number, { members, replicas }: RangesPlan): readonly number[] {
  return Array.from({ length: Math.min(replicas, members.length) }, (_, i) => members[(group + i) % members.length]!);
}

/** Divides the keys into ranges. Only one is in memory at a time. */
async function* statesOf(
  pages: AsyncIterable<readonly KeyVersion[]>,
  pinned: readonly string[],
): AsyncGenerator<RangeState, void> {
  const boundaries = [...pinned];
  let state = new RangeState({ start: '', end: KEY_END }, new VersionStore());
  const cutAt = (key: string): RangeState => {
    const finished = state;
    finished.span = { start: finished.span.start, end: key };
    finished.appliedIndex = FOUNDING_INDEX;
    state = new RangeState({ start: key, end: KEY_END }, new VersionStore());
    return finished;
  };
  for await (const page of pages) {
    for (const { key, version } of page) {
      while (boundaries.length > 0 && boundaries[0]! <= key) yield cutAt(boundaries.shift()!);
      if (state.versions.usage.sizeBytes >= RANGE_BYTES) yield cutAt(key);
      state.versions.add(key, version);
      state.safeTime = Math.max(state.safeTime, version.timestamp);
    }
  }
  for (const boundary of [...boundaries, KEY_END]) yield cutAt(boundary);
}
