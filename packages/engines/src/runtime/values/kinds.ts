/** Recognises the types of values. Unlike `instanceof`, this also works for objects from another realm, as in Jest. */

export const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

/** A library's error may have a `Symbol.toStringTag` of its own, or inherit from `Error` without calling it. */
export const isError = (value: object): value is Error => value instanceof Error || Error.isError?.(value) === true;

/** @param kind A result of `kindOf`. */
export const isTemporal = (kind: string): boolean => kind.startsWith('Temporal.');

interface TemporalClass {
  new (...fields: number[]): object;
  from(value: unknown): object;
}

/** Returns undefined if the runtime has no such class. */
export const temporalClassOf = (kind: string): TemporalClass | undefined =>
  Object(globalThis).Temporal?.[kind.slice('Temporal.'.length)];

/** In the order of the constructor's parameters. */
const DURATION_UNITS = [
  'years',
  'months',
  'weeks',
  'days',
  'hours',
  'minutes',
  'seconds',
  'milliseconds',
  'microseconds',
  'nanoseconds',
];

/** The text of a `Temporal.Duration` does not preserve these: 1,500 milliseconds would become a second and 500. */
export const fieldsOfDuration = (duration: object): number[] =>
  DURATION_UNITS.map((unit) => Reflect.get(duration, unit));

export const durationOf = (fields: readonly number[]): object => new (temporalClassOf('Temporal.Duration')!)(...fields);
