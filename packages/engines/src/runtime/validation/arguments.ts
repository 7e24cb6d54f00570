/**
 * Validates arguments before they reach a backend. The rules are the same on all backends, so programs stay portable.
 */
import {
  guardClass,
  guardMethods,
  type KnownNames,
  objectionToOptions,
  type Refuse,
  refusingWith,
  type Signatures,
  type SignatureTable,
} from '@quorate/patterns/base';
import { invalid, shown } from '../errors/engine-error.ts';

/** Small enough for the key limits of PostgreSQL, ZooKeeper and Consul. */
export const NAME_MAX_BYTES = 512;

const encoder = new TextEncoder();

/** Accepts any string that every backend can store unchanged. */
export function checkName(name: string, what: string = 'name'): string {
  if (typeof name !== 'string') throw invalid(`${what} must be a string, not ${shown(name)}`);
  if (name.includes('\0')) throw invalid(`${what} must not contain a NUL character: ${shown(name)}`);
  const { isWellFormed } = name as string & { isWellFormed(): boolean };
  if (!isWellFormed.call(name)) throw invalid(`${what} must not contain an unpaired surrogate: ${shown(name)}`);
  const sizeBytes = name.length * 3 <= NAME_MAX_BYTES ? 0 : encoder.encode(name).length;
  if (sizeBytes > NAME_MAX_BYTES)
    throw invalid(`${what} must be at most ${NAME_MAX_BYTES} bytes of UTF-8, not ${sizeBytes}: use a hash of it`);
  return name;
}

const adviceFor = (value: unknown): string => (value === Number.POSITIVE_INFINITY ? ': use a finite number' : '');

export function checkAbove(what: string, value: number, bound: number): number {
  if (typeof value !== 'number' || !(value > bound) || value === Number.POSITIVE_INFINITY)
    throw invalid(`${what} must be a number > ${bound}, not ${shown(value)}${adviceFor(value)}`);
  return value;
}

export function checkFrom(what: string, value: number, bound: number): number {
  if (typeof value !== 'number' || !(value >= bound) || value === Number.POSITIVE_INFINITY)
    throw invalid(`${what} must be a number >= ${bound}, not ${shown(value)}${adviceFor(value)}`);
  return value;
}

export function checkInteger(what: string, value: number, min: number, max: number = Number.MAX_SAFE_INTEGER): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  const range = max === Number.MAX_SAFE_INTEGER ? `>= ${min}` : `from ${min} to ${max}`;
  throw invalid(`${what} must be an integer ${range}, not ${shown(value)}`);
}

/**
 * Caps a duration at 100 years. Callers pass `Number.MAX_VALUE` to mean "forever", which would overflow a server's
 * clock.
 */
export const clampDuration = (ms: number): number => Math.min(ms, 36_525 * 86_400_000);

export function checkFunction(what: string, value: unknown): void {
  if (typeof value !== 'function') throw invalid(`${what} must be a function, not ${shown(value)}`);
}

/** The names of all options in `O`. The compiler reports a missing one. */
export type Names<O> = { readonly [Name in keyof Required<O>]: true };

/** Refuses an unknown option, or an invalid `signal`, outside a method. Methods declare their options instead. */
export function checkKnown(call: string, options: object | undefined, known: KnownNames): void {
  const objection = objectionToOptions(options, known);
  if (objection !== undefined) throw invalid(`${call}: ${objection}`);
}

/** The signatures of a class or an interface, and the name that its refusals start with. */
export interface Boundary {
  readonly signatures: SignatureTable;
  readonly refuse: Refuse;
}

/** @param subject The usual name of an instance, such as `queue`. Empty for the coordinator. */
export function boundaryOf(subject: string, signatures: SignatureTable): Boundary {
  const prefix = subject === '' ? '' : `${subject}.`;
  return {
    signatures,
    refuse: refusingWith((method, objection) => invalid(`${prefix}${method}: ${objection}`)),
  };
}

/** Like `boundaryOf`, but the compiler requires a row for each method of `T`, and a name for each option. */
export const boundary = <T>(subject: string, signatures: Signatures<T>): Boundary =>
  boundaryOf(subject, signatures as SignatureTable);

/** Makes the methods of a class check their arguments. Call it in a static block. */
export function checkCalls(owner: { readonly prototype: object }, { signatures, refuse }: Boundary): void {
  guardClass(owner, signatures, refuse);
}

/** A class that only the coordinator hands to the application. */
export interface ExposedClass {
  /** Returns `result`. From the first call on, the methods of the class check their arguments. */
  expose<T>(result: T): T;
}

/**
 * Declares the signatures of a class from outside, so that the feature depends on nothing in them.
 *
 * @param reached The classes whose instances the application gets from this one.
 */
export function exposedClass<T>(
  owner: { readonly prototype: object },
  subject: string,
  signatures: Signatures<T>,
  ...reached: readonly ExposedClass[]
): ExposedClass {
  let isChecked = false;
  return {
    expose(result) {
      if (isChecked) return result;
      isChecked = true;
      checkCalls(owner, boundary(subject, signatures));
      for (const each of reached) each.expose(undefined);
      return result;
    },
  };
}

/** Makes the methods of a new object check their arguments, and returns the object. */
export function checked<T extends object>(target: T, { signatures, refuse }: Boundary): T {
  return guardMethods(target, signatures, refuse);
}

/** Reads an option. A method is bound to its object, so that it can be called later. */
export function boundOption<O extends object, Name extends keyof O>(options: O, name: Name): O[Name] {
  const value = options[name];
  return typeof value === 'function' ? value.bind(options) : value;
}

/** Copies the defined options. Unlike `{ ...options }`, this includes the getters and methods of a class. */
export function copyOf<O extends object>(options: O, known: Names<O>): O {
  const all = Object.keys(known).map((name) => [name, boundOption(options, name as keyof O)]);
  return Object.fromEntries(all.filter(([, value]) => value !== undefined));
}

/** Rejects unknown options, and returns a copy of the defined ones. */
export function knownOptions<O extends object>(call: string, options: O, known: Names<O>): O {
  checkKnown(call, options, known);
  return copyOf(options ?? ({} as O), known);
}

/**
 * Refuses an inherited option that selects where data is stored. Earlier releases ignored it, so honouring it would
 * hide existing data.
 */
export function refuseInherited<O extends object>(options: O, name: keyof O & string): void {
  if (options[name] === undefined || name in { ...options }) return;
  throw invalid(
    `${name} is inherited, and was ignored by earlier releases: remove it to keep using your data, or set it in a plain object`,
  );
}

/** Refuses a string such as `'false'`, usually from an environment variable, that would have the opposite effect. */
export function refuseMisread(name: string, given: unknown, isOn: boolean): void {
  if (given === undefined || !(isOn ? /^(false|no|off|0)$/i : /^(true|yes|on|1)$/i).test(String(given))) return;
  throw invalid(`${name} must be true or false, not ${shown(given)}`);
}

export function checkSignal(signal: unknown): AbortSignal | undefined {
  const { addEventListener, throwIfAborted } = Object(signal) as Partial<AbortSignal>;
  if (signal === undefined || signal === null) return undefined;
  if (typeof addEventListener === 'function' && typeof throwIfAborted === 'function') return signal as AbortSignal;
  throw invalid(`signal must be an AbortSignal, not ${shown(signal)}`);
}
