/**
 * Decides which records and messages of a run still count after a restart or a redrive, and what is remembered of
 * earlier signals. A generation is the part of a run between two restarts. See
 * docs/internals/workflows.md#restarts-and-redrives.
 */

import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import { contentFingerprint, FINGERPRINT_LENGTH } from '../../../../runtime/identity.ts';
import type { Values } from '../../../../runtime/values/values.ts';
import { type Message, messageKey, payloadOf, type Restart, type RunData, type Signal } from './run.ts';

/** The most signals with a `dedupeKey` that a run remembers across restarts, to detect duplicates. */
const KEYED_MAX = 1000;
/**
 * The most signals without a `dedupeKey` that a run remembers across restarts, to detect duplicates. Few are enough,
 * because such a signal is repeated only by Quorate's own retries, which happen within seconds.
 */
const UNKEYED_MAX = 200;
const DIGEST_LENGTH = 12;
const NO_FINGERPRINT = '-'.repeat(FINGERPRINT_LENGTH);

type Generation = Pick<RunData, 'restart' | 'redrive'>;

/** Returns the positions at which a run's journal and inbox begin. Both are 0 unless the run has restarted. */
export function listStartsOf(job: { readonly data: string }): { readonly journal: number; readonly inbox: number } {
  return payloadOf(job).restart ?? { journal: 0, inbox: 0 };
}

export const nextEpochOf = ({ restart, redrive }: Generation): number => (redrive?.epoch ?? restart?.epoch ?? 0) + 1;

/** Whether the signal has a `dedupeKey`. */
export const isKeyed = ({ id }: Pick<Signal, 'id'>): boolean => id.startsWith('key ');

/**
 * The id prefix of a signal from an operator. If such a signal fails schema validation, the worker stores the error for
 * the operator to read. See `operator-signals.ts`.
 */
export const OPERATOR_ID = 'operator ';

/** Returns an id for the run's current generation. It differs after a restart, and for a later run with the same id. */
export const generationOf = ({ restart, token = '' }: Pick<RunData, 'restart' | 'token'>): string =>
  restart?.id ?? token;

/** Returns the signal with the fingerprint of its value added. A signal without a `dedupeKey` is returned unchanged. */
export const withFingerprint = (signal: Signal): Signal =>
  isKeyed(signal) ? { ...signal, fingerprint: contentFingerprint(undefined, signal.value) } : signal;

/**
 * Returns a short hash of a signal's `messageKey`. It ends with a dot, so that a substring search in concatenated
 * digests cannot match across two of them.
 */
export const digestOf = (signal: Signal): string => `${fingerprintOf([messageKey(signal)]).slice(0, DIGEST_LENGTH)}.`;

/** Whether an earlier generation has received this signal. */
export function wasReceived({ restart }: Generation, signal: Signal): boolean {
  if (restart === undefined) return false;
  const digest = digestOf(signal);
  return restart[isKeyed(signal) ? 'keyed' : 'unkeyed'].includes(digest) || restart.relayed?.includes(digest) === true;
}

/**
 * Returns the fingerprint of the input that a run was started with. Returns undefined if the run was restarted by an
 * older version of Quorate, which did not store that fingerprint.
 */
export const startFingerprintOf = (values: Values, data: Pick<RunData, 'restart' | 'input'>): string | undefined =>
  data.restart === undefined
    ? contentFingerprint(undefined, values.unpack(data, ['input']).input)
    : values.unpack(data.restart, ['inputFingerprint']).inputFingerprint;

const fingerprintsOf = (values: Values, restart: Restart | undefined): string =>
  (restart && values.unpack(restart, ['fingerprints']).fingerprints) ?? '';

/**
 * Returns the fingerprint with which an earlier generation received this signal, or undefined if none was stored. Call
 * it only if `wasReceived` is true for the signal.
 */
export function receivedFingerprint(values: Values, { restart }: Generation, signal: Signal): string | undefined {
  if (!isKeyed(signal)) return undefined;
  const { keyed } = restart!;
  if (!keyed.includes(digestOf(signal))) return undefined;
  const fromEnd = (keyed.length - keyed.indexOf(digestOf(signal))) / (DIGEST_LENGTH + 1);
  const fingerprints = fingerprintsOf(values, restart);
  const at = fingerprints.length - fromEnd * FINGERPRINT_LENGTH;
  const fingerprint = at < 0 ? NO_FINGERPRINT : fingerprints.slice(at, at + FINGERPRINT_LENGTH);
  return fingerprint === NO_FINGERPRINT ? undefined : fingerprint;
}

/**
 * Returns the encoded fields of `Restart` with which the next generation recognises a repeated start or signal.
 *
 * @param relaysPending How many of the run's signals are still jobs of the signal queue, from `countRelays`.
 */
export function remembered(
  values: Values,
  data: Pick<RunData, 'restart' | 'input'>,
  received: readonly Signal[],
  relaysPending: number,
): Pick<Restart, 'keyed' | 'unkeyed' | 'relayed' | 'fingerprints' | 'inputFingerprint'> {
  const { restart } = data;
  const extended = (before: string = '', signals: readonly Signal[], countMax: number): string =>
    (before + signals.slice(-countMax).map(digestOf).join('')).slice(-countMax * (DIGEST_LENGTH + 1));
  const unkeyed = received.filter((signal) => !isKeyed(signal));
  const keyed = received.filter(isKeyed);
  const relayed = received.filter(({ isTransactional }) => isTransactional);
  const added = keyed.map(({ fingerprint = NO_FINGERPRINT }) => fingerprint).join('');
  const fields = {
    inputFingerprint: startFingerprintOf(values, data),
    keyed: extended(restart?.keyed, keyed, KEYED_MAX),
    unkeyed: extended(restart?.unkeyed, unkeyed, UNKEYED_MAX),
    relayed: relaysPending === 0 ? undefined : extended(restart?.relayed, relayed, relaysPending + UNKEYED_MAX),
    fingerprints: (fingerprintsOf(values, restart) + added).slice(-KEYED_MAX * FINGERPRINT_LENGTH) || undefined,
  };
  return values.pack(fields, ['fingerprints', 'inputFingerprint']);
}

/**
 * Whether `message` is a signal that was copied by a restart other than the run's latest. A restart copies unreceived
 * signals for the next generation. A worker that has lost its claim can still post such copies, and the run must ignore
 * them.
 */
export const isStrayCopy = ({ restart }: Generation, message: Message): boolean =>
  message.kind === 'signal' && message.carriedBy !== undefined && message.carriedBy !== restart?.id;

/** Returns the value of `Restart.carried` for a generation that gets copies of these signals. */
export const carriedDigests = (signals: readonly Signal[]): string | undefined =>
  signals.slice(0, KEYED_MAX).map(digestOf).join('') || undefined;

/**
 * Whether `signal` is a sender's duplicate of a signal that the latest restart has copied into this generation. The
 * duplicate can reach the inbox before the restart's copy does. The run ignores the duplicate, so that it receives the
 * copied signals in their original order.
 */
export const repeatsCopy = ({ restart }: Generation, signal: Signal): boolean =>
  signal.carriedBy === undefined && restart?.carried?.includes(digestOf(signal)) === true;

/**
 * Whether the run must ignore a message. A signal is obsolete if it is meant for another generation, or repeats one
 * from an earlier generation. Any other message is obsolete if it arrived before the last redrive.
 */
export const isObsolete = (
  data: Generation & Partial<Pick<RunData, 'token'>>,
  message: Message,
  position: number,
): boolean =>
  message.kind === 'signal'
    ? isStrayCopy(data, message) ||
      wasReceived(data, message) ||
      repeatsCopy(data, message) ||
      (message.wait !== undefined && message.generation !== generationOf(data))
    : position < (data.redrive?.messages ?? 0);
