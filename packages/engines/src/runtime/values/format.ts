/**
 * The stored format of values, before a codec. Plain JSON is stored as it is. Anything else is stored as an envelope,
 * which is valid JSON too. See docs/decisions/0047-one-value-format.md.
 */
import { isPlain, reasonOf } from '@quorate/patterns/base';
import { stringify, unflatten } from 'devalue';
import { EngineError, invalid } from '../errors/engine-error.ts';
import { type ErrorDetails, errorFromDetails } from '../errors/error-details.ts';
import { type DroppedMembers, droppedIn, restoreDropped } from './dropped.ts';
import { durationOf, fieldsOfDuration, kindOf } from './kinds.ts';
import { Normaliser, StoredError, type ValueRules } from './normalise.ts';
import { DEPTH_MAX, isPlainJson } from './plain-json.ts';
import { checkSize } from './size.ts';

/** It has exactly one of the fields that end in `Value`. */
export interface Envelope {
  /** The output of devalue. */
  readonly typedValue?: Parameters<typeof unflatten>[0];
  /** Accompanies `typedValue`. A `jsonb` column puts it last, because its name is longer. */
  readonly droppedMembers?: DroppedMembers | undefined;
  /** The output of the application's codec. */
  readonly encodedValue?: string;
  /** Why a result could not be stored. */
  readonly refusedValue?: { readonly message: string; readonly reason?: 'too-large' | undefined };
}

/**
 * `JSON.stringify` never writes `1.0`, so no plain value starts like this. A `jsonb` column keeps that number and the
 * order of the keys, and adds spaces.
 */
const MARK = '{"$quorate":1.0,';
const MARKED = /^\{"\$quorate": ?1\.0, ?"(?:typed|encoded|refused)Value":/;

export const isEnvelope = (text: string): boolean => text.charCodeAt(2) === MARK.charCodeAt(2) && MARKED.test(text);

export const envelopeText = (envelope: Envelope): string => MARK + JSON.stringify(envelope).slice(1);

export function envelopeIn(text: string): Envelope {
  const { $quorate: _, ...envelope } = JSON.parse(text);
  return envelope;
}

/** The types that devalue lacks or changes. The names are part of the stored format. */
const REDUCERS = {
  Buffer: (value: unknown) => globalThis.Buffer?.isBuffer(value) && [value.toString('base64')],
  Error: (value: unknown) => value instanceof StoredError && JSON.stringify(value.details),
  Duration: (value: unknown) =>
    typeof value === 'object' && kindOf(value) === 'Temporal.Duration' && fieldsOfDuration(value!),
  // devalue refuses this key, which any parsed request body may have.
  Entries: (value: unknown) => isPlain(value) && Object.hasOwn(value, '__proto__') && Object.entries(value),
};

const REVIVERS = {
  Buffer: ([base64]: [string]) => Buffer.from(base64, 'base64'),
  Error: (details: string) => errorFromDetails(JSON.parse(details) as ErrorDetails),
  Duration: durationOf,
  Entries: (entries: [string, unknown][]) => Object.fromEntries(entries),
};

/** Returns the text of a value. Throws `invalid-argument` if it is undefined, too large or cannot be stored. */
export function serialise(what: string, value: unknown, rules: ValueRules): string {
  try {
    return checkSize(what, textOf(what, value, rules), rules.maxBytes);
  } catch (cause) {
    if (cause instanceof EngineError) throw cause;
    // A getter or a `toJSON()` has thrown.
    throw new EngineError('invalid-argument', `${what} cannot be stored: ${reasonOf(cause)}`, { cause });
  }
}

function textOf(what: string, value: unknown, rules: ValueRules): string {
  if (isPlainJson(value, rules.maxBytes, rules.depthMax)) {
    const text = JSON.stringify(value);
    // `JSON.rawJSON()` can imitate the mark.
    if (!isEnvelope(text)) return text;
  }
  const normaliser = new Normaliser(what, rules);
  const copy = normaliser.copy(value);
  if (copy === undefined) throw invalid(`${what} must not be undefined: use null`);
  if (!normaliser.isTyped) return JSON.stringify(copy);
  // Writing it again escapes lone surrogates, which UTF-8 cannot represent.
  const typedValue = JSON.parse(stringify(copy, REDUCERS));
  return envelopeText({ typedValue, droppedMembers: normaliser.hasDropped ? droppedIn(copy) : undefined });
}

export function reviveTyped({ typedValue, droppedMembers }: Envelope): unknown {
  const value: unknown = unflatten(typedValue!, REVIVERS);
  if (droppedMembers !== undefined) restoreDropped(value, droppedMembers);
  return value;
}

/** The inverse of `serialise`. */
export const deserialise = (text: string): unknown =>
  isEnvelope(text) ? reviveTyped(envelopeIn(text)) : JSON.parse(text);

/** Returns a value as it will be after it has been stored. Throws like `serialise`, but accepts undefined. */
export const storedCopy = (what: string, value: unknown, rules: ValueRules): unknown =>
  value === undefined ? undefined : deserialise(serialise(what, value, rules));

/** For a value that has been accepted before. A record adds levels to it, and earlier releases had no limit. */
export const ACCEPTED: ValueRules = {
  maxBytes: Number.POSITIVE_INFINITY,
  depthMax: 4 * DEPTH_MAX,
  convertsInstances: true,
};

/** Copies a value that has been accepted before. Unlike `structuredClone`, it keeps a `Buffer`. */
export const cloneValue = <T>(value: T): T => storedCopy('a stored value', value, ACCEPTED) as T;
