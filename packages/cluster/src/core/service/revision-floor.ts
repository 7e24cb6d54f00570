import type { Clock } from '@quorate/env';
import { ByteWriter } from '@quorate/patterns/base';
import { encodeCommand } from '../../commands/encoding.ts';
import type { CoreMachine } from '../machine/index.ts';

/** No cluster commits this many revisions in a millisecond, so revisions never overtake the clock. */
const REVISIONS_PER_MS = 1000;
/** The year 2200. It leaves over 10^15 revisions below 2^53, whatever the clock says. */
const WALL_MS_MAX = 7_258_118_400_000;

/**
 * Returns the entry with which a leader must begin, if the cluster was restored and has not raised its revision yet.
 *
 * The floor comes from the clock, not from the backup, because a cluster that was restored from the same backup before
 * has issued revisions too.
 */
export function revisionFloorEntry(machine: CoreMachine, clock: Clock): Uint8Array | undefined {
  if (!machine.hasOpenGap) return undefined;
  const floor = Math.floor(Math.min(Math.max(clock.wall(), 0), WALL_MS_MAX)) * REVISIONS_PER_MS;
  const batch = new ByteWriter();
  batch.bytes(encodeCommand({ kind: 'skip-revisions', floor }));
  return batch.take();
}
