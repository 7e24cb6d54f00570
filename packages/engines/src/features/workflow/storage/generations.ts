/**
 * What a restart or a redrive leaves of the lists of a run. A generation is the part of a run between two restarts. See
 * docs/decisions/0053-workflow-restarts-and-redrives.md.
 */
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { type Message, messageKey, type RunData, type Signal } from './format.ts';

/** This many signals with a `dedupeKey` are remembered across restarts. */
const KEYED_MAX = 1000;
/** Other signals are repeated only by Quorate, within seconds. */
const UNKEYED_MAX = 200;
const DIGEST_LENGTH = 12;

type Generation = Pick<RunData, 'restart' | 'redrive'>;

/** Returns the positions of the first records of the lists of a run. */
export function listStartsOf(job: { readonly data: string }): { readonly journal: number; readonly inbox: number } {
  return (JSON.parse(job.data) as Generation | null)?.restart ?? { journal: 0, inbox: 0 };
}

export const nextEpochOf = ({ restart, redrive }: Generation): number => (redrive?.epoch ?? restart?.epoch ?? 0) + 1;

const isKeyed = ({ id }: Pick<Signal, 'id'>): boolean => id.startsWith('key ');

/** The dot keeps a search from matching across two digests. */
const digestOf = (signal: Signal): string => `${fingerprintOf([messageKey(signal)]).slice(0, DIGEST_LENGTH)}.`;

/** Whether an earlier generation has received this signal. */
export const wasReceived = ({ restart }: Generation, signal: Signal): boolean =>
  restart?.[isKeyed(signal) ? 'keyed' : 'unkeyed'].includes(digestOf(signal)) === true;

/** Returns the digests that the next generation needs. */
export function remembered({ restart }: Generation, received: readonly Signal[]): { keyed: string; unkeyed: string } {
  const extended = (before: string = '', signals: readonly Signal[], countMax: number): string =>
    (before + signals.slice(-countMax).map(digestOf).join('')).slice(-countMax * (DIGEST_LENGTH + 1));
  const unkeyed = received.filter((signal) => !isKeyed(signal));
  return {
    keyed: extended(restart?.keyed, received.filter(isKeyed), KEYED_MAX),
    unkeyed: extended(restart?.unkeyed, unkeyed, UNKEYED_MAX),
  };
}

/**
 * Whether a message is a copy of a signal that was not made for this generation. A worker that has lost the run may
 * post its copies at any time, even after a failover has lost their originals.
 */
export const isStrayCopy = ({ restart }: Generation, message: Message): boolean =>
  message.kind === 'signal' && message.carriedBy !== undefined && message.carriedBy !== restart?.id;

/** Whether a message does not belong to the time since the last restart or redrive. */
export const isObsolete = (data: Generation, message: Message, position: number): boolean =>
  message.kind === 'signal'
    ? isStrayCopy(data, message) || wasReceived(data, message)
    : position < (data.redrive?.messages ?? 0);
