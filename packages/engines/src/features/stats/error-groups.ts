/** Groups errors by their innermost cause: its class, a few of its fields, and the pattern of its message. */
import { invalid, shown, truncate } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { ENCODED_TEXT } from '../../runtime/values/codec.ts';
import type { Values } from '../../runtime/values/values.ts';
import type { StatsError } from './types.ts';

const PATTERN_MAX_LENGTH = 150;
const ID_LENGTH = 16;

/** The fields that name a cause and hold no personal data, each with the properties in which libraries report it. */
const FACTS = {
  code: ['code'],
  status: ['status', 'statusCode'],
  constraint: ['constraint', 'constraint_name'],
} as const;
/** Some libraries put a sentence into such a field, and that may quote anything. */
const IDENTIFIER = /^[\w.:/-]{1,100}$/;

/** The status of a response tells errors apart, unlike other numbers. */
const STATUS = String.raw`(?<status>\b(?:HTTP|status(?: code)?|responded(?: with)?)[ :=]{1,2}[1-5]\d\d\b)`;
const QUOTED = String.raw`"[^"]*(?:"|$)|(?<![\p{L}\p{N}])'[^']*(?:'|$)|\x60[^\x60]*(?:\x60|$)`;
const URL_TEXT = String.raw`(?<![\w+.-])(?<scheme>[a-z][\w+.-]*://)(?<rest>\S*)`;
const FILE_PATH = String.raw`(?<![^\s(=])(?:[a-z]:\\|\.{0,2}/)\S+`;
const ASSIGNED = String.raw`(?<=[\p{L})]=|\bBearer )\S+`;
const EMAIL = String.raw`(?<![\p{L}\p{N}_.+-])[\p{L}\p{N}_.+-]+@[\p{L}\p{N}_.-]*[\p{L}\p{N}]`;
/** A word with a digit, such as a number, a time, an address or most ids. */
const NUMBERED = String.raw`(?<![\p{L}_])(?:[\p{L}_]+-){0,8}[\p{L}_]*\d[\p{L}\p{N}_]*(?:[-.:+][\p{L}\p{N}_]+)*`;
const VARIABLE = new RegExp([STATUS, QUOTED, URL_TEXT, FILE_PATH, ASSIGNED, EMAIL, NUMBERED].join('|'), 'giu');
/** Such as the name of a host. */
const DOTTED = /(?<![\w.-])[\w-]+(?:\.[\w-]+)+/g;
/** What follows the scheme of a URL. It does not match if a password contains a character that ends the host. */
const HOST = /^(?:[^/?#]*@)?(?<host>[\w.-]+|\[[\da-f:]+\])(?<port>:\d+)?(?<tail>[/?#].*|[.,:;)]*)$/i;

/** What all errors of a group have in common. */
export type ErrorCause = Pick<StatsError, 'name' | 'facts' | 'message'>;

/** What is stored about the errors of one group, apart from their number. */
export interface ErrorGroup extends ErrorCause {
  /** When the latest occurred, and in which step or consumer group. */
  readonly atMs: number;
  readonly part?: string | undefined;
  /** The stored id of its job or run. That is random or a hash, whereas the application's id may name a person. */
  readonly jobId?: string | undefined;
}

function urlPattern(rest: string): string {
  const { host, port = '', tail = '' } = HOST.exec(rest)?.groups ?? {};
  // The `@` may end a password, and then the host and the port are really the user and the start of that password.
  if (host === undefined || tail.includes('@')) return '*';
  if (!/^[\w.-]*[a-z]/i.test(host)) return '*';
  return host + port + (/^[/?#]/.test(tail) ? '/*' : tail);
}

/** Returns a message with `*` for each variable part. */
export function patternOf(message: string): string {
  // Of a word that was cut off, it is unknown whether it began an address or a password.
  const whole = message.endsWith('…') ? `${message.slice(0, message.lastIndexOf(' ') + 1)}…` : message;
  const pattern = whole.replace(VARIABLE, (_match, status?: string, scheme?: string, rest: string = '') =>
    scheme === undefined ? (status ?? '*') : scheme + urlPattern(rest),
  );
  return pattern.length > PATTERN_MAX_LENGTH ? `${truncate(pattern, PATTERN_MAX_LENGTH)}…` : pattern;
}

function factsOf({ code, fields }: ErrorDetails): ErrorCause['facts'] {
  const properties: Record<string, unknown> = { ...fields, code };
  const isFact = (value: unknown): boolean =>
    Number.isInteger(value) || (typeof value === 'string' && IDENTIFIER.test(value));
  return Object.fromEntries(
    Object.entries(FACTS).flatMap(([fact, names]) => {
      const value = names.map((name) => properties[name]).find(isFact);
      return value === undefined ? [] : [[fact, value]];
    }),
  );
}

const innerOf = ({ cause, errors }: ErrorDetails): ErrorDetails | undefined => cause ?? errors?.[0];

/** Returns the innermost cause that is an error. If that has a text as its cause, the text completes its message. */
export function rootCauseOf(error: ErrorDetails): ErrorDetails {
  const inner = innerOf(error);
  if (inner === undefined) return error;
  if (inner.code !== undefined || /^\s+at /m.test(inner.stack ?? '')) return rootCauseOf(inner);
  // A cause can also be data, such as the invalid input. That would not say what has failed.
  const isText = !/^[[{]/.test(inner.message) && !error.message.includes(inner.message);
  return isText ? { ...error, message: `${error.message}: ${inner.message}` } : error;
}

function causeOf(error: ErrorDetails): ErrorCause {
  const root = rootCauseOf(error);
  const data = innerOf(root);
  const facts = { ...(data && factsOf(data)), ...factsOf(root) };
  const pattern = patternOf(root.message);
  // A code names the cause, whichever of many hosts has failed.
  return { name: root.name, facts, message: facts.code === undefined ? pattern : pattern.replace(DOTTED, '*') };
}

function suffixOf(facts: ErrorCause['facts']): string {
  const texts = Object.entries(facts).map(([fact, value]) => (fact === 'code' ? value : `${fact} ${value}`));
  return texts.length === 0 ? '' : ` [${texts.join(', ')}]`;
}

export const groupIdOf = ({ name, facts, message }: ErrorCause): string =>
  fingerprintOf([`${name}${suffixOf(facts)}\n${message}`]).slice(0, ID_LENGTH);

/** Returns the group to which an error belongs. */
export function errorGroupOf(error: ErrorDetails): ErrorCause & { readonly id: string } {
  const cause = causeOf(error);
  return { id: groupIdOf(cause), ...cause };
}

/** Names a group in one line, such as `DatabaseError [23505, constraint users_pkey]: duplicate key value`. */
export function describeErrorGroup({ name, facts, message }: ErrorCause): string {
  const heading = name + suffixOf(facts);
  return heading === 'Error' || heading === '' ? message : `${heading}: ${message}`;
}

/** Validates the option `errorGroup`. */
export function checkErrorGroup(id: string | undefined): string | undefined {
  if (id === undefined || (typeof id === 'string' && id.length === ID_LENGTH && /^[\da-f]+$/.test(id))) return id;
  throw invalid(`errorGroup must be the id of one group in the errors of stats(), not ${shown(id)}`);
}

/** Throws if the error is encoded and there is no codec, because a filter would then silently miss its work. */
export function isInErrorGroup(values: Values, error: ErrorDetails | undefined, id: string): boolean {
  if (error?.message === ENCODED_TEXT && !values.hasCodec)
    throw invalid("the errors are encoded, so selecting a group of them needs the application's codec");
  return error !== undefined && errorGroupOf(error).id === id;
}

/**
 * The id is not stored, because it would let a reader without the codec confirm a guess of the message. The facts are
 * repeated in the name, so that a release which merges groups by their name and message keeps them apart.
 */
export const encodeGroup = (values: Values, { name, facts, message, atMs, part, jobId }: ErrorGroup): string =>
  values.encodeText(JSON.stringify({ name: name + suffixOf(facts), facts, message, atMs, part, jobId }));

/** Returns undefined if the codec is missing or has failed. */
export function decodeGroup(values: Values, stored: string): ErrorGroup | undefined {
  const text = values.inspectText(stored);
  if (!text.startsWith('{')) return undefined;
  const { name, facts, message, atMs, part, jobId } = JSON.parse(text);
  // An earlier release has stored an example's message, cut off without a mark, and no facts.
  if (facts === undefined)
    return { name, facts: {}, message: patternOf(message.length < 199 ? message : `${message}…`), atMs, part };
  return { name: name.slice(0, name.length - suffixOf(facts).length), facts, message, atMs, part, jobId };
}
