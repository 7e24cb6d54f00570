/** Groups errors by their class, and by their message without its variable parts. */
import { truncate } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import type { Values } from '../../runtime/values/values.ts';

/** A job keeps this much of the message of an older error, which must still belong to its group. */
const MESSAGE_MAX_LENGTH = 200;
/** Where a long message is cut depends on the length of its variable parts, so the end of its pattern is ignored. */
const PATTERN_MAX_LENGTH = 150;
const ID_MAX_LENGTH = 600;

/** The status of a response tells errors apart, unlike other numbers. */
const STATUS = String.raw`(?<status>\b(?:HTTP|status(?: code)?)[ :=]{1,2}[1-5]\d\d\b)`;
const QUOTED = String.raw`"[^"]*(?:"|$)|(?<![\p{L}\p{N}])'[^']*(?:'|$)`;
const URL_PATH = String.raw`(?<origin>\b[a-z]+://[^\s/]+/)\S*`;
const EMAIL = String.raw`(?<![\w.+-])[\w.+-]+@[\w.-]*\w`;
/** A word with a digit, such as a number, a time, an address or most ids. */
const NUMBERED = String.raw`(?<![\p{L}_])(?:[\p{L}_]+-)*[\p{L}_]*\d[\p{L}\p{N}_]*(?:[-.:+][\p{L}\p{N}_]+)*`;
const VARIABLE = new RegExp([STATUS, QUOTED, URL_PATH, EMAIL, NUMBERED].join('|'), 'giu');

/** What is known of the errors of one group, apart from their number. */
export interface ErrorGroup {
  readonly name: string;
  /** That of the example. */
  readonly message: string;
  /** Set if another error of the group has had a different message. */
  readonly isVaried?: true | undefined;
  /** When the example occurred, the id of its job, run or event, and its step or consumer group. */
  readonly atMs: number;
  readonly id?: string | undefined;
  readonly part?: string | undefined;
}

/** Returns a message with `*` for each variable part. */
export function patternOf(message: string): string {
  const pattern = truncate(message, MESSAGE_MAX_LENGTH).replace(
    VARIABLE,
    (_match, status?: string, origin: string = '') => status ?? `${origin}*`,
  );
  return pattern.length > PATTERN_MAX_LENGTH ? `${truncate(pattern, PATTERN_MAX_LENGTH)}…` : pattern;
}

/** Returns the id of the group to which an error belongs, and the pattern of its message. */
export function errorGroupOf({ name, message }: Pick<ErrorDetails, 'name' | 'message'>): {
  readonly id: string;
  readonly pattern: string;
} {
  const pattern = patternOf(message);
  return { id: fingerprintOf([`${name}\n${pattern}`]).slice(0, 16), pattern };
}

export function groupOfOne(
  { name, message }: Pick<ErrorDetails, 'name' | 'message'>,
  { atMs, id, part }: Pick<ErrorGroup, 'atMs' | 'id' | 'part'>,
): ErrorGroup {
  // A part of an id would identify nothing.
  const example = { atMs, id: id !== undefined && id.length <= ID_MAX_LENGTH ? id : undefined, part };
  return { name, message: truncate(message, MESSAGE_MAX_LENGTH), ...example };
}

/** Keeps the later example. */
export function mergeGroups(a: ErrorGroup, b: ErrorGroup): ErrorGroup {
  const later = b.atMs >= a.atMs ? b : a;
  return a.isVaried || b.isVaried || a.message !== b.message ? { ...later, isVaried: true } : later;
}

/** The id is not stored, because it would let a reader without the codec confirm a guess of the message. */
export const encodeGroup = (values: Values, group: ErrorGroup): string => values.encodeText(JSON.stringify(group));

/** Returns undefined if the codec is missing or has failed. */
export function decodeGroup(values: Values, stored: string): ErrorGroup | undefined {
  const text = values.inspectText(stored);
  return text.startsWith('{') ? JSON.parse(text) : undefined;
}
