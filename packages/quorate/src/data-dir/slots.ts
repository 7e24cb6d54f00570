/**
 * Lets several processes share a data directory. Each takes its own numbered subdirectory, called a slot.
 *
 * Overlapping deployments leave more slots than processes, and some hold old data. An up-to-date process therefore
 * keeps a counter in its slot above those of the other slots, and a starting process takes the free slot with the
 * highest counter. Timestamps would not work, because clocks can be set back.
 */
import { dirname, join, resolve } from 'node:path';
import { type DataNode, StoreDisk } from '@quorate/cluster/store';
import type { Disk, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { hasHolderData } from './abandoned-slots.ts';
import {
  filterAsync,
  type Holders,
  holderOf,
  isFree,
  MERGED,
  pollDelay,
  readNote,
  STARTING,
  writeNote,
} from './slot-holders.ts';

/** Maximum number of processes that can share one data directory. */
const SLOTS_MAX = 64;
const PEER_WAIT_MS = 10_000;
const COUNTER_UPDATE_MS = 10_000;
/** The counter is padded to a fixed width, so that each write fully overwrites the previous one. */
const DIGITS = 16;
const noteOf = (slot: string): string => join(slot, 'used');

/**
 * Returns the slots in the order in which to try them. If the application already has a slot here, those of other
 * applications are skipped. If it has none, the directory is probably wrong, so they stay in the list and opening one
 * reports the mismatch.
 */
export async function slotsIn(disk: Disk, dataDir: string, cluster: string): Promise<string[]> {
  const slots = (await usesIn(disk, resolve(dataDir))).map(({ slot }) => slot);
  const areOwn = await Promise.all(slots.map((slot) => StoreDisk.isOf({ disk }, slot, cluster)));
  return areOwn.includes(true) ? slots.filter((_, at) => areOwn[at] !== false) : slots;
}

/** Returns all slots with their counters, highest first. */
async function usesIn(disk: Disk, directory: string): Promise<{ readonly slot: string; readonly use: number }[]> {
  const there = new Set(await disk.list(directory).catch(() => []));
  const uses = Array.from({ length: SLOTS_MAX }, async (_, at) => {
    const slot = join(directory, String(at + 1));
    return { slot, use: there.has(String(at + 1)) ? Number(await readNote(disk, noteOf(slot))) || 0 : 0 };
  });
  return (await Promise.all(uses)).sort((a, b) => b.use - a.use);
}

interface PeerGroup {
  readonly cluster: string;
  /** Whether any seed was configured, even if it is this process itself. Without seeds, it does not wait for peers. */
  readonly isExpected: boolean;
}

/** Filters out the slots of other applications. The owner of a new slot may not have been known at start-up. */
const ownAmong = (env: Env, slots: readonly string[], { cluster }: PeerGroup): Promise<string[]> =>
  filterAsync(slots, async (slot) => (await StoreDisk.isOf(env, slot, cluster)) !== false);

/**
 * Returns true if a newer slot becomes free before `node` has received the data of any newer slot's holder. The caller
 * should then restart in that slot.
 *
 * `passed` are the newer slots, which were skipped because they were in use. Their holders may be busy or about to
 * exit, so this waits for either outcome.
 */
export async function hasMissedSlot(
  env: Env,
  node: DataNode,
  passed: readonly string[],
  peers: PeerGroup,
): Promise<boolean> {
  const later = await ownAmong(env, passed, peers);
  if (later.length === 0) return false;
  const isAny = async (is: (slot: string) => Promise<boolean>): Promise<boolean> =>
    (await filterAsync(later, is)).length > 0;
  const waitsOn = progressWaiter(env, node, peers);
  while (!(await isAny((slot) => hasHolderData(env, node, slot)))) {
    if (await isAny((slot) => isFree(env, slot))) return true;
    if (await waitsOn()) continue;
    env.log.warn(
      'another process has newer data in this directory but has not sent it: this process lacks that data until it responds or exits; in containers, set host and seeds so that the processes can connect',
      { at: later[0]! },
    );
    break;
  }
  return false;
}

/**
 * Makes reads wait if `hasMissedSlot` has given up on the `passed` slots, until the data of one of their holders has
 * arrived or all of them are merged. A process without seeds is meant to run alone, and serves what it has.
 */
export async function holdReadsForSlots(
  env: Env,
  node: DataNode,
  passed: readonly string[],
  peers: PeerGroup,
): Promise<AsyncDisposable> {
  const newer = peers.isExpected ? await ownAmong(env, passed, peers) : [];
  const isMissing = async (): Promise<boolean> =>
    (await filterAsync(newer, (slot) => hasHolderData(env, node, slot))).length === 0 &&
    (await filterAsync(newer, async (slot) => (await holderOf(env.disk, slot)) !== MERGED)).length > 0;
  let isClosed = false;
  const hold = async (): Promise<void> => {
    using _ = node.expectData(`another process has newer data in ${newer[0]}: let it connect or stop it`);
    while (!isClosed && (await isMissing())) await pollDelay(env);
  };
  const holding = (await isMissing()) ? hold() : undefined;
  return {
    async [Symbol.asyncDispose]() {
      isClosed = true;
      await holding;
    },
  };
}

/**
 * Waits for the data of processes that are starting at the same time, whose slots would otherwise have been merged.
 * This process must already have recorded its address, because they wait for it too.
 */
export async function awaitStartingPeers(env: Env, node: DataNode, before: Holders, peers: PeerGroup): Promise<void> {
  const waitsOn = progressWaiter(env, node, peers);
  const isAwaited = async (slot: string): Promise<boolean> =>
    ![MERGED, node.address].includes((await holderOf(env.disk, slot))!) && !(await hasHolderData(env, node, slot));
  let slots = await filterAsync(await ownAmong(env, [...before.keys()], peers), async (slot) => {
    const holder = await holderOf(env.disk, slot);
    return before.get(slot) !== MERGED && (holder === STARTING || holder !== before.get(slot));
  });
  do slots = await filterAsync(slots, isAwaited);
  while (slots.length > 0 && (await waitsOn()));
  if (slots.length > 0)
    env.log.warn(
      'another process that is starting in this directory has not sent its data: reads may miss keys until it responds or exits',
      { at: slots[0]! },
    );
}

/**
 * Returns a function that sleeps briefly and resolves with true. It resolves with false once no progress was made for
 * too long, or if no peers are expected.
 */
function progressWaiter(env: Env, node: DataNode, { isExpected }: PeerGroup): () => Promise<boolean> {
  const { clock } = env;
  let until = clock.monotonic() + (isExpected ? PEER_WAIT_MS : 0);
  let received = 0;
  const isUnheard = (member: string): boolean => member !== node.address && !node.hasDataOf(member);
  return async () => {
    // Changes count as progress only while the data of some member is still missing.
    const { changesReceived } = node.figures;
    if (changesReceived > received && node.members.some(isUnheard)) until = clock.monotonic() + PEER_WAIT_MS;
    received = changesReceived;
    if (clock.monotonic() >= until) return false;
    await pollDelay(env);
    return true;
  };
}

/**
 * Keeps this slot's counter the highest. It is updated now, periodically, when another process leaves, and on disposal
 * if no other process remains.
 */
export async function maintainUseCounter(
  { clock, timers, disk }: Pick<Env, 'clock' | 'timers' | 'disk'>,
  slot: string,
  node: Pick<DataNode, 'isArriving' | 'isFilling' | 'hasHeard' | 'onAway'>,
): Promise<AsyncDisposable> {
  const write = async (): Promise<void> => {
    const [first, second] = await usesIn(disk, dirname(slot));
    if (first!.slot === slot && first!.use > second!.use) return;
    await writeNote(disk, noteOf(slot), String(first!.use + 1).padStart(DIGITS, '0'));
  };
  let written = Promise.resolve();
  let timer: Disposable;
  const note = (): void => {
    if (node.isArriving || node.isFilling) return;
    // A disk failure is logged by the store itself.
    written = written.then(write).catch(() => {});
  };
  const again = (): void => {
    note();
    timer = timers.at(Instant.add(clock.monotonic(), COUNTER_UPDATE_MS), again);
  };
  const following = node.onAway(note);
  again();
  await written;
  return {
    [Symbol.asyncDispose]() {
      for (const each of [timer, following]) each[Symbol.dispose]();
      if (!node.hasHeard) note();
      return written;
    },
  };
}
