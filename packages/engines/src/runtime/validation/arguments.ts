/** What callers hand over, refused before it reaches an engine: the same on all of them, so that a program can change its engine. */
import { objectionToNames } from '@quorate/patterns/base';
import { invalid, shown } from '../errors/engine-error.ts';
import { jsonOf, lossIn } from './json.ts';

/** PostgreSQL, ZooKeeper and Consul have bounds of their own; this one fits in all of them. */
export const NAME_MAX_BYTES = 512;

const encoder = new TextEncoder();

/** Any text is a name, but for what some engine would store as another text, or not at all. */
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

/** A hundred years for what is longer: people write `Number.MAX_VALUE` for no end, which no server can add to its time. */
export const clampDuration = (ms: number): number => Math.min(ms, 36_525 * 86_400_000);

export function checkFunction(what: string, value: unknown): void {
  if (typeof value !== 'function') throw invalid(`${what} must be a function, not ${shown(value)}`);
}

function checkSignal(signal: unknown): void {
  const { addEventListener, throwIfAborted } = Object(signal) as Partial<AbortSignal>;
  if (signal === undefined || signal === null) return;
  if (typeof addEventListener === 'function' && typeof throwIfAborted === 'function') return;
  throw invalid(`signal must be an AbortSignal, not ${shown(signal)}`);
}

/** All options there are: the compiler says when one is missing. */
export type Names<O> = { readonly [Name in keyof Required<O>]: true };

/** Refuses names that are no options, with the nearest that is one: a misspelt option would be left out without a word. */
export function checkKnown(call: string, options: object | undefined, known: Readonly<Record<string, true>>): void {
  if (options !== undefined && (typeof options !== 'object' || options === null))
    throw invalid(`${call}: options must be an object, not ${shown(options)}`);
  if (known['signal'] === true) checkSignal((options as { readonly signal?: unknown } | undefined)?.signal);
  for (const name in options) {
    // What it inherits is not meant: an `AbortController` has a signal and may be given as it is.
    if (Object.hasOwn(known, name) || !Object.hasOwn(options, name)) continue;
    if (options[name as never] === undefined) continue;
    throw invalid(`${call}: ${objectionToNames([name], Object.keys(known))}`);
  }
}

/** An option that may be a method, to be called later. */
export function boundOption<O extends object, Name extends keyof O>(options: O, name: Name): O[Name] {
  const value = options[name];
  return typeof value === 'function' ? value.bind(options) : value;
}

/** In place of `{ ...options }`, which lacks the getters and methods of a class. Without what is undefined. */
export function copyOf<O extends object>(options: O, known: Names<O>): O {
  const all = Object.keys(known).map((name) => [name, boundOption(options, name as keyof O)]);
  return Object.fromEntries(all.filter(([, value]) => value !== undefined));
}

/** For an option that says where data is, and that a copy leaves out: to heed it now would hide what has been stored without. */
export function warnIfInherited<O extends object>(options: O, name: keyof O & string): void {
  if (options[name] !== undefined && !(name in { ...options }))
    warnOfIgnored(
      { [name]: true },
      'it is inherited; set it in a plain object (changing a prefix or schema does not move existing data)',
    );
}

/** For a switch that comes as text, as from the environment, and does the opposite of what that says. */
export function warnIfMisread(name: string, given: unknown, isOn: boolean): void {
  if (given === undefined || !(isOn ? /^(false|no|off|0)$/i : /^(true|yes|on|1)$/i).test(String(given))) return;
  const warning = `${name} must be true or false: ${shown(given)} is treated as ${isOn}`;
  globalThis.process?.emitWarning?.(warning, { code: 'QUORATE_OPTIONS' });
}

/** Of options where a call takes none, though others do. */
export function warnOfIgnored(given: unknown, advice: string): void {
  if (typeof given !== 'object' || given === null) return;
  globalThis.process?.emitWarning?.(`${Object.keys(given).join(', ')}: ignored, because ${advice}`, {
    code: 'QUORATE_OPTIONS',
  });
}

/** The value as JSON. `undefined` is none. Refused where JSON would keep nothing of a part of it. */
export function checkJson(what: string, value: unknown): string {
  const text = jsonOf(what, value);
  const loss = lossIn(what, value, text);
  if (loss !== undefined) throw invalid(loss);
  return text;
}
