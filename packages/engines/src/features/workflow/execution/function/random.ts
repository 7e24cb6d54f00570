/** The random numbers of a workflow function, which are the same in every replay. */
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import type { RunData } from '../../storage/format/run.ts';

/**
 * Returns the seed of a run's random numbers. The seed is a digest of the run's token, and not the token itself. An
 * exported history contains the seed, and must not reveal the token, because the keys of steps derive from it.
 */
export const seedOf = (workflow: string, { id, token, restart }: RunData): string =>
  fingerprintOf([JSON.stringify(['random', token ?? `${workflow}/${id}`, restart?.epoch ?? 0])]).slice(0, 32);

/** Returns a number from 0 up to, but not including, 1. */
export const randomOf = (seed: string, index: string | number): number =>
  Number.parseInt(fingerprintOf([`${seed} ${index}`]).slice(0, 13), 16) / 2 ** 52;
