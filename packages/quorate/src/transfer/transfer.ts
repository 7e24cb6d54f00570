import type { DataRange } from '@quorate/engines/etcd';
import { type CopyCounts, type CopyParts, copyState } from './copy.ts';
import { follow, lacksChanges } from './follow.ts';
import { LeaseCopies } from './lease-copies.ts';
import { CompactedMeanwhile } from './scan.ts';
import type { Side } from './side.ts';
import { TransferError } from './transfer-error.ts';

export interface TransferOptions {
  readonly source: Side;
  readonly target: Side;
  /** What people call them, for messages. */
  readonly names: { readonly source: string; readonly target: string };
  readonly range: DataRange;
  /** The id that the target can give a lease of the source. Called once for each. */
  readonly ownLeaseId: (id: bigint) => bigint;
  /** What the target has is from a copy that was interrupted: it is made equal. */
  readonly goOn: boolean;
  readonly dryRun: boolean;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  /** Once it is certain that the target may be written, and before it is. */
  readonly begin?: () => Promise<void>;
  /** `total`: keys in the source when it began. */
  readonly progress: (counts: Readonly<CopyCounts>, total: number) => void;
  /** The target has everything up to that revision of the source. Again and again while it is followed. */
  readonly inStep: (revision: bigint) => void;
  readonly notice: (text: string) => void;
}

export interface TransferOutcome extends Readonly<CopyCounts> {
  /** Of the source, up to which the target has everything. */
  readonly revision: bigint;
  /** It was stopped, and is not known to have all that the source has. */
  readonly isBehind?: true;
}

/** Copies that are begun anew because history was compacted, or a lease has ended, before they had been made. */
const COPIES_MAX = 5;

/** Copies all keys of a range, with their leases, and with `follow` what happens to them until the signal aborts. Rejects with `TransferError`, `EngineError`, or the signal's reason. */
export async function transfer(options: TransferOptions): Promise<TransferOutcome> {
  const { source, target, range, signal } = options;
  const total = await checkedCount(options);
  await options.begin?.();
  const counts: CopyCounts = { keys: 0, bytes: 0, written: 0, deleted: 0, leases: new Set() };
  using leases = options.dryRun ? undefined : new LeaseCopies(source, target, options.ownLeaseId, signal);
  let hasDoubt = false;
  const onUnknown = (): void => {
    hasDoubt = true;
  };
  const parts: CopyParts = { source, target, range, leases, signal, onUnknown };
  let isEmpty = !options.goOn;
  for (let copies = 1; ; copies++) {
    const revision = (await source.page(range, 0n, 0))!.revision;
    counts.keys = 0;
    counts.bytes = 0;
    const loss = leases?.nextLoss();
    const isCopied = await copiedAt(parts, revision, isEmpty, counts, () => options.progress(counts, total));
    isEmpty = false;
    if ((await leases?.renewAll()) === false && !options.follow)
      throw new TransferError(`${notRenewed(options)}: go on with --continue`);
    if (isCopied && !loss?.aborted) {
      if (leases !== undefined) options.inStep(revision);
      if (leases === undefined || !options.follow) return { ...counts, revision };
      const until = AbortSignal.any([signal, loss!]);
      const reached = await follow({ ...parts, signal: until }, leases, revision, (last, changes) => {
        for (const { kind } of changes) counts[kind === 'put' ? 'written' : 'deleted'] += 1;
        options.inStep(last);
      });
      if (signal.aborted)
        return await stopped(options, parts, { ...counts, revision: reached }, { loss: loss!, hasDoubt });
      copies = 0;
    }
    const why = loss?.aborted ? lostKeys(options) : `${options.names.source} has compacted what comes next`;
    if (copies === COPIES_MAX)
      throw loss?.aborted ? new TransferError(`${why}, ${COPIES_MAX} times`) : compactedTooSoon(options, revision);
    options.notice(`${why}: comparing both anew`);
  }
}

const notRenewed = ({ names }: TransferOptions): string =>
  `${names.target} has not renewed the leases, whose keys may be gone`;
const lostKeys = ({ names }: TransferOptions): string =>
  `${names.target} has lost the keys of a lease that was not renewed in time`;

/** Who changes over now must hear of what is missing. */
async function stopped(
  options: TransferOptions,
  parts: CopyParts,
  outcome: TransferOutcome,
  { loss, hasDoubt }: { readonly loss: AbortSignal; readonly hasDoubt: boolean },
): Promise<TransferOutcome> {
  const { names, notice } = options;
  const later = `changes after revision ${outcome.revision}`;
  const lack = await lacksChanges(parts, outcome.revision).then(
    (lacks) => lacks && `the copy is behind, ${names.source} has ${later}`,
    (error: Error) => `the copy may be behind, by ${later} (${error.message})`,
  );
  const why =
    lack ||
    (hasDoubt && `a write that ${names.target} did not answer may have been applied after later ones`) ||
    (!(await parts.leases!.renewAll()) && notRenewed(options)) ||
    (loss.aborted && lostKeys(options));
  if (why === false) return outcome;
  notice(`${why}: before programs use ${names.target}, go on with --continue`);
  return { ...outcome, isBehind: true };
}

async function copiedAt(...copy: Parameters<typeof copyState>): Promise<boolean> {
  try {
    await copyState(...copy);
    return true;
  } catch (error) {
    if (error instanceof CompactedMeanwhile) return false;
    throw error;
  }
}

/** How many keys there are to copy, once it is certain that nothing in the target is lost by it. */
async function checkedCount({ source, target, names, range, goOn }: TransferOptions): Promise<number> {
  const { count } = (await source.page(range, 0n, 0))!;
  const { count: there } = (await target.page(range, 0n, 0))!;
  if ((await source.clusterId()) === (await target.clusterId())) {
    throw new TransferError(`${names.source} and ${names.target} are the same cluster`);
  }
  if (there === 0 || goOn) return count;
  throw new TransferError(
    `${names.target} is not empty: it has ${there} keys there. When they are from a copy that was interrupted, go on with --continue, which deletes what ${names.source} does not have`,
  );
}

function compactedTooSoon({ names }: TransferOptions, revision: bigint): TransferError {
  return new TransferError(
    `${names.source} compacted revision ${revision} before it had been copied, ${COPIES_MAX} times: let it keep its history for longer meanwhile (--auto-compaction-retention), and go on with --continue`,
  );
}
