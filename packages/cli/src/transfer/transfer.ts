import type { DataRange } from '@quorate/engines/etcd';
import { type CopyCounts, type CopyParts, copyState } from './copy.ts';
import { follow, lacksChanges } from './follow.ts';
import { LeaseCopies } from './lease-copies.ts';
import { ScanCompactedError } from './scan.ts';
import type { Side } from './side.ts';
import { TransferError } from './transfer-error.ts';

export interface TransferOptions {
  readonly source: Side;
  readonly target: Side;
  /** Display names for messages. */
  readonly names: { readonly source: string; readonly target: string };
  readonly range: DataRange;
  /** Maps a source lease ID to a target lease ID. Called once per lease. */
  readonly ownLeaseId: (id: bigint) => bigint;
  /** Resume an interrupted transfer: the target may already have keys, and is made equal to the source. */
  readonly resume: boolean;
  readonly dryRun: boolean;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  /** Called after the target has been checked, and before the first write. */
  readonly begin?: () => Promise<void>;
  /** Reports progress. `total` is the number of keys in the source at the start. */
  readonly progress: (counts: Readonly<CopyCounts>, total: number) => void;
  /** Called when the target has caught up to a revision of the source, and again for each revision while following. */
  readonly onCaughtUp: (revision: bigint) => void;
  readonly notice: (text: string) => void;
}

export interface TransferOutcome extends Readonly<CopyCounts> {
  /** The source revision up to which the target is complete. */
  readonly revision: bigint;
  /** The transfer was stopped, and the target may lack some changes. */
  readonly isBehind?: true;
}

/**
 * Maximum number of consecutive attempts. An attempt fails if history is compacted or a lease expires before it
 * completes.
 */
const COPIES_MAX = 5;

/**
 * Copies all keys in a range with their leases. With `follow`, then replicates changes until the signal aborts. Rejects
 * with `TransferError`, `EngineError` or the signal's reason.
 */
export async function transfer(options: TransferOptions): Promise<TransferOutcome> {
  const { source, target, range, signal } = options;
  const total = await checkedCount(options);
  await options.begin?.();
  const counts: CopyCounts = { keys: 0, bytes: 0, written: 0, deleted: 0, leases: new Set() };
  using leases = options.dryRun ? undefined : new LeaseCopies(source, target, options.ownLeaseId, signal);
  let hasUnknownWrite = false;
  const onUnknown = (): void => {
    hasUnknownWrite = true;
  };
  const parts: CopyParts = { source, target, range, leases, signal, onUnknown };
  let isEmpty = !options.resume;
  for (let copies = 1; ; copies++) {
    const revision = (await source.page(range, 0n, 0))!.revision;
    counts.keys = 0;
    counts.bytes = 0;
    const loss = leases?.nextLoss();
    const isCopied = await copiedAt(parts, revision, isEmpty, counts, () => options.progress(counts, total));
    isEmpty = false;
    if ((await leases?.renewAll()) === false && !options.follow)
      throw new TransferError(`${notRenewed(options)}: resume with --continue`);
    if (isCopied && !loss?.aborted) {
      if (leases !== undefined) options.onCaughtUp(revision);
      if (leases === undefined || !options.follow) return { ...counts, revision };
      const until = AbortSignal.any([signal, loss!]);
      const reached = await follow({ ...parts, signal: until }, leases, revision, (last, changes) => {
        for (const { kind } of changes) counts[kind === 'put' ? 'written' : 'deleted'] += 1;
        options.onCaughtUp(last);
      });
      if (signal.aborted)
        return await stopped(options, parts, { ...counts, revision: reached }, { loss: loss!, hasUnknownWrite });
      copies = 0;
    }
    const why = loss?.aborted
      ? lostKeys(options)
      : `${options.names.source} has compacted revisions that were not copied yet`;
    if (copies === COPIES_MAX)
      throw loss?.aborted ? new TransferError(`${why}, ${COPIES_MAX} times`) : compactedTooSoon(options, revision);
    options.notice(`${why}: comparing both sides again`);
  }
}

const notRenewed = ({ names }: TransferOptions): string =>
  `${names.target} has not renewed the leases, whose keys may be gone`;
const lostKeys = ({ names }: TransferOptions): string =>
  `${names.target} has lost the keys of a lease that was not renewed in time`;

/**
 * Checks for missing data after following stops, and warns the operator, who is probably about to switch clients over.
 */
async function stopped(
  options: TransferOptions,
  parts: CopyParts,
  outcome: TransferOutcome,
  { loss, hasUnknownWrite }: { readonly loss: AbortSignal; readonly hasUnknownWrite: boolean },
): Promise<TransferOutcome> {
  const { names, notice } = options;
  const later = `changes after revision ${outcome.revision}`;
  const lack = await lacksChanges(parts, outcome.revision).then(
    (lacks) => lacks && `the copy is behind, ${names.source} has ${later}`,
    (error: Error) => `the copy may be behind, by ${later} (${error.message})`,
  );
  const why =
    lack ||
    (hasUnknownWrite && `a write that ${names.target} did not answer may have been applied after later ones`) ||
    (!(await parts.leases!.renewAll()) && notRenewed(options)) ||
    (loss.aborted && lostKeys(options));
  if (why === false) return outcome;
  notice(`${why}: before switching clients to ${names.target}, run again with --continue`);
  return { ...outcome, isBehind: true };
}

async function copiedAt(...copy: Parameters<typeof copyState>): Promise<boolean> {
  try {
    await copyState(...copy);
    return true;
  } catch (error) {
    if (error instanceof ScanCompactedError) return false;
    throw error;
  }
}

/** Checks that the transfer cannot destroy data in the target, and returns the number of keys to copy. */
async function checkedCount({ source, target, names, range, resume }: TransferOptions): Promise<number> {
  const { count } = (await source.page(range, 0n, 0))!;
  const { count: there } = (await target.page(range, 0n, 0))!;
  if ((await source.clusterId()) === (await target.clusterId())) {
    throw new TransferError(`${names.source} and ${names.target} are the same cluster`);
  }
  if (there === 0 || resume) return count;
  throw new TransferError(
    `${names.target} is not empty: it has ${there} keys in that range. If they are from an interrupted copy, resume with --continue, which deletes keys that ${names.source} does not have`,
  );
}

function compactedTooSoon({ names }: TransferOptions, revision: bigint): TransferError {
  return new TransferError(
    `${names.source} compacted revision ${revision} before it had been copied, ${COPIES_MAX} times: increase its --auto-compaction-retention during the copy, and resume with --continue`,
  );
}
