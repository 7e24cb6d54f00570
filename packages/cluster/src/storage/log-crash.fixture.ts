/** Runs a script against a log on a simulated disk, cuts the power, and compares the recovered log with the model. */
import type { Disk } from '@quorate/env';
import { FaultyDisk } from '@quorate/env/testing';
import { type CrashVariant, SimDisk } from '@quorate/sim/disk';
import { difference, type ModelState, modelAfter, type Unit } from './log-model.fixture.ts';
import type { LogStoreOptions } from './log-store.ts';
import { openTestLog, persisted, request, type TestEnv, testEnv } from './storage.fixture.ts';
import { GroupId, type LogStore } from './types.ts';

export type Step =
  /** Waits until the unit is durable. */
  | { readonly kind: 'persist'; readonly unit: Unit }
  /** Does not wait, so the next step queues behind it. */
  | { readonly kind: 'queue'; readonly unit: Unit }
  | { readonly kind: 'release'; readonly group: number; readonly index: number }
  /** Idles long enough for the last batch to be sealed. */
  | { readonly kind: 'idle' }
  | { readonly kind: 'reopen' };

export interface Script {
  readonly steps: readonly Step[];
  readonly options: Partial<LogStoreOptions>;
}

/** The script's progress when it ended or the power failed. */
interface Progress {
  acknowledged: number;
  readonly submitted: Unit[];
  /** The expected log after 0, 1, 2, … units. */
  readonly states: ModelState[];
  readonly released: Map<number, number>;
}

const newProgress = (): Progress => ({ acknowledged: 0, submitted: [], states: [new Map()], released: new Map() });

async function play(script: Script, disk: Disk, progress: Progress): Promise<void> {
  const env = testEnv(disk);
  await steps(script, await openTestLog(env, script.options), env, progress);
}

async function steps(script: Script, opened: LogStore, env: TestEnv, progress: Progress): Promise<void> {
  let store = opened;
  for (const step of script.steps) {
    if (step.kind === 'persist' || step.kind === 'queue') {
      const done = persist(store, step.unit, progress);
      if (step.kind === 'persist') await done;
    } else if (step.kind === 'release') {
      progress.released.set(step.group, step.index);
      store.release(GroupId.of(step.group), step.index);
    } else if (step.kind === 'idle') {
      env.fireTimers();
      await ticks();
    } else {
      await store.close();
      store = await openTestLog(env, script.options);
    }
  }
  await store.close();
}

async function persist(store: LogStore, unit: Unit, progress: Progress): Promise<void> {
  progress.submitted.push(unit);
  progress.states.push(modelAfter(progress.states.at(-1)!, unit));
  const number = progress.submitted.length;
  await persisted(store, ...unit);
  if (number !== progress.acknowledged + 1)
    throw new Error(`unit ${number} was acknowledged after ${progress.acknowledged}`);
  progress.acknowledged = number;
}

/** Waits until the continuations of an operation have run and issued the next operations. */
async function ticks(): Promise<void> {
  for (let i = 0; i < 40; i++) await Promise.resolve();
}

export interface Tally {
  crashes: number;
  variants: number;
  /** Counts of recoveries that found exactly the acknowledged units, and that found more. */
  exact: number;
  more: number;
  torn: number;
}

const newTally = (): Tally => ({ crashes: 0, variants: 0, exact: 0, more: 0, torn: 0 });

export interface CrashOptions {
  /** The interval, in recoveries, at which the log is also written to and reopened. */
  readonly goOnEvery: number;
  /** Picks the pending operation that completes next. Default: the oldest. */
  readonly choose?: (waiting: number) => number;
}

/**
 * Cuts the power after every disk operation, with every possible fate of the unsynced data. Rejects at the first
 * violation. The script runs once, and each crash state is checked on a copy of the disk.
 */
export async function crashEverywhere(script: Script, options: CrashOptions): Promise<Tally> {
  const tally = newTally();
  const disk = new SimDisk({ completion: 'stepped' });
  const progress = newProgress();
  let ended = false;
  const work = play(script, disk, progress).finally(() => {
    ended = true;
  });
  for (let operations = -1; !ended; await ticks()) {
    if (disk.operations > operations) {
      operations = disk.operations;
      tally.crashes += 1;
      for (const variant of disk.crashVariants()) {
        const goOn = tally.variants % options.goOnEvery === 0;
        await examine(script, disk, variant, progress, tally, goOn, `after operation ${operations}, ${variant.name}`);
      }
    }
    if (disk.waiting > 0) disk.step(options.choose?.(disk.waiting));
  }
  await work;
  return tally;
}

/**
 * Kills the process at every operation of the first script. A new process starts on the page cache that it left and
 * runs the second script, with a power failure after every operation. `step` samples the pairs.
 */
export async function killThenCrashEverywhere(first: Script, second: Script, step: number): Promise<Tally> {
  const tally = newTally();
  for (let count = 0; ; count++) {
    for (let operations = count % step; ; operations += step) {
      const disk = new SimDisk();
      const mortal = new FaultyDisk(disk);
      mortal.dieAfter(count, count % 2 === 0 ? 'unsynced' : 'none');
      const progress = newProgress();
      const ended = await Promise.race([play(first, mortal, progress).then(() => true), mortal.died.then(() => false)]);
      if (ended) return tally;
      disk.crashAfter(operations);
      const settled = await secondLife(second, disk, progress);
      if (settled) break;
      tally.crashes += 1;
      for (const variant of disk.crashVariants()) {
        const where = `killed at ${count}, power failed after ${operations} more, ${variant.name}`;
        await examine(second, disk, variant, progress, tally, false, where);
      }
    }
  }
}

/**
 * Returns true if the script finished before the power failed. Unacknowledged writes of the first run may be present.
 */
async function secondLife(script: Script, disk: SimDisk, progress: Progress): Promise<boolean> {
  const work = async (): Promise<boolean> => {
    const store = await openTestLog(testEnv(disk), script.options);
    const kept = progress.states.findIndex(
      (state, i) => i >= progress.acknowledged && difference(store, state, progress.released) === undefined,
    );
    if (kept < 0) throw new Error('the second run did not recover all acknowledged units');
    // Recovered units count as acknowledged, because the node may have reported them to its peers.
    progress.submitted.length = kept;
    progress.states.length = kept + 1;
    progress.acknowledged = kept;
    await steps(script, store, testEnv(disk), progress);
    return true;
  };
  return Promise.race([work(), disk.crashed.then(() => false)]);
}

async function examine(
  script: Script,
  disk: SimDisk,
  variant: CrashVariant,
  progress: Progress,
  tally: Tally,
  goOn: boolean,
  where: string,
): Promise<void> {
  tally.variants += 1;
  if (variant.outcomes.some((outcome) => typeof outcome === 'object')) tally.torn += 1;
  const survivor = disk.afterCrash(variant);
  const { store, state } = await recover(script, survivor, progress, where, tally);
  if (!goOn) return;
  const unit: Unit = [request(0, { term: 1000, vote: 3, commit: 0 })];
  await finished(survivor, persisted(store, unit[0]!));
  // Do not close the log, so that nothing cleans up after the batch.
  do await ticks();
  while (survivor.step());
  const reopened = await finished(survivor, openTestLog(testEnv(survivor), script.options));
  const wrong = difference(reopened, modelAfter(state, unit), progress.released);
  if (wrong !== undefined) throw new Error(`${where}, written on: ${wrong}`);
}

/** Finds the recovered units. They must be a prefix that includes all acknowledged ones. */
async function recover(
  script: Script,
  disk: SimDisk,
  progress: Progress,
  where: string,
  tally: Tally,
): Promise<{ readonly store: LogStore; readonly state: ModelState }> {
  const store = await finished(disk, openTestLog(testEnv(disk), script.options));
  let first: string | undefined;
  for (let count = progress.acknowledged; count < progress.states.length; count++) {
    const state = progress.states[count]!;
    const wrong = difference(store, state, progress.released);
    first ??= wrong;
    if (wrong !== undefined) continue;
    if (count === progress.acknowledged) tally.exact += 1;
    else tally.more += 1;
    return { store, state };
  }
  throw new Error(`${where}, ${progress.acknowledged} of ${progress.submitted.length} units acknowledged: ${first}`);
}

/** Awaits `work` while running all the disk operations that it issues. */
async function finished<T>(disk: SimDisk, work: Promise<T>): Promise<T> {
  let ended = false;
  const watched = work.finally(() => {
    ended = true;
  });
  // Most operations need only a few ticks to issue the next, so this checks for completion often enough.
  for (let idle = 0; !ended; idle++) {
    if (disk.step()) idle = 0;
    else if (idle > 1000) throw new Error('the disk is idle, but the work has not finished');
    await Promise.resolve();
  }
  return watched;
}
