/**
 * Checks the arguments of public methods against their declared signatures. A class declares every method in a
 * {@link Signatures} table, so the compiler reports a method or an option that would go unchecked.
 */
import { shownValue } from './text/shown-value.ts';
import { objectionToNames } from './unknown-names.ts';

/** Marks an option that narrows what a call reads or changes. It may be left out, but not be undefined. */
export const FILTER = 'filter';
/** A parameter that the method validates itself. */
export const ANY = 'any';
/** Any number of further arguments. */
export const REST = 'rest';
/** A method that only Quorate calls. */
export const INTERNAL = 'internal';

/** The names of all options in `O`. The compiler reports a missing one. */
export type Names<O> = { readonly [Name in keyof Required<O>]: true | typeof FILTER };
export type KnownNames = Readonly<Record<string, true | typeof FILTER>>;

/** An optional parameter whose default would be wrong for a variable that is undefined by mistake. */
export class Defined {
  readonly name: string;
  /** Whether undefined is the only way to skip the parameter and pass the next one. */
  readonly isSkippable: boolean;

  constructor(name: string, { isSkippable = false }: { isSkippable?: boolean } = {}) {
    this.name = name;
    this.isSkippable = isSkippable;
  }
}

type Parameter = typeof ANY | typeof REST | Defined | KnownNames;

export interface Signature<Fails = 'throws' | 'rejects', Declared = readonly Parameter[]> {
  readonly fails: Fails;
  readonly parameters: Declared;
  /** For each parameter, the names of its filters. */
  readonly filters: readonly (readonly string[])[];
  /** Receives the error of a method that rejects, and throws what the caller gets. */
  readonly rethrow?: (error: unknown) => never;
}

/** An object whose properties are all optional is a set of options, and must be declared as one. */
type ParameterFor<P> = string extends keyof P
  ? typeof ANY | Defined
  : [keyof P] extends [never]
    ? typeof ANY | Defined
    : [Record<never, never>] extends [P]
      ? Names<P>
      : typeof ANY | Defined | ([P] extends [object] ? Names<P> : never);

type ParametersFor<All extends readonly unknown[]> = number extends All['length']
  ? readonly [...Parameter[], typeof REST]
  : {
      readonly [Index in keyof All]-?: unknown extends All[Index]
        ? typeof ANY | Defined
        : ParameterFor<NonNullable<All[Index]>>;
    };

type SignatureFor<Method> = Method extends (...parameters: infer All) => infer Result
  ? Signature<
      [Result] extends [never] ? 'throws' : [Result] extends [Promise<unknown>] ? 'rejects' : 'throws',
      ParametersFor<All>
    >
  : never;

type MethodOf<T> = {
  [Name in keyof T]-?: [T[Name]] extends [never]
    ? never
    : T[Name] extends (...parameters: never) => unknown
      ? Name
      : never;
}[keyof T] &
  string;

/** The signature of every method of `T`. */
export type Signatures<T> = { readonly [Name in MethodOf<T>]: SignatureFor<T[Name]> | typeof INTERNAL };
export type SignatureTable = Readonly<Record<string, Signature | typeof INTERNAL>>;

const isOptions = (parameter: Parameter): parameter is KnownNames =>
  typeof parameter === 'object' && !(parameter instanceof Defined);

function signatureOf<Fails, Declared extends readonly Parameter[]>(
  fails: Fails,
  parameters: Declared,
): Signature<Fails, Declared> {
  const filters = parameters.map((known) =>
    isOptions(known) ? Object.keys(known).filter((name) => known[name] === FILTER) : [],
  );
  return { fails, parameters, filters };
}

/** Declares a method that returns no promise, and so throws a refusal. */
export const throws = <const Declared extends readonly Parameter[]>(
  ...parameters: Declared
): Signature<'throws', Declared> => signatureOf('throws', parameters);

/** Declares a method that returns a promise, and so rejects with a refusal. */
export const rejects = <const Declared extends readonly Parameter[]>(
  ...parameters: Declared
): Signature<'rejects', Declared> => signatureOf('rejects', parameters);

const NO_FILTERS: readonly string[] = [];

/** Describes what is wrong with an options object, or returns undefined. */
export function objectionToOptions(
  options: unknown,
  known: KnownNames,
  filters: readonly string[] = NO_FILTERS,
): string | undefined {
  if (options === undefined) return undefined;
  // A string is not shown, because it may be a URL with a password.
  if (typeof options !== 'object' || options === null)
    return `options must be an object, not ${typeof options === 'string' ? 'a string' : shownValue(options)}`;
  const given = options as Readonly<Record<string, unknown>>;
  for (const name in given) {
    // Inherited properties are ignored, so that an `AbortController` can be passed as the options.
    if (Object.hasOwn(known, name) || !Object.hasOwn(given, name)) continue;
    // Beside filters, an unknown name may be a misspelt filter, whatever its value.
    if (given[name] !== undefined || filters.length > 0) return objectionToNames([name], Object.keys(known));
  }
  for (const name of filters)
    if (name in given && (given[name] ?? undefined) === undefined)
      return `the filter "${name}" is ${given[name]}: pass a value, or leave it out to select everything`;
  const { signal } = given;
  if (known['signal'] === true && signal !== undefined && signal !== null && !isSignal(signal))
    return `signal must be an AbortSignal, not ${shownValue(signal)}`;
  return undefined;
}

function isSignal(value: NonNullable<unknown>): boolean {
  const { addEventListener, throwIfAborted } = value as Partial<AbortSignal>;
  return typeof addEventListener === 'function' && typeof throwIfAborted === 'function';
}

/** Describes what is wrong with the arguments of a call, or returns undefined. */
function objectionToArguments(
  { parameters, filters }: Signature,
  given: readonly unknown[],
  allowsNull: boolean,
): string | undefined {
  for (let index = 0; index < given.length; index++) {
    const parameter = parameters[index];
    if (parameter === ANY) continue;
    if (parameter === REST) return undefined;
    const argument = given[index];
    if (argument === null && allowsNull) continue;
    let objection: string | undefined;
    if (parameter === undefined) objection = objectionToSurplus(argument, index);
    else if (isOptions(parameter)) objection = objectionToOptions(argument, parameter, filters[index]);
    else if (argument === undefined && !(parameter.isSkippable && index < given.length - 1))
      objection = `${parameter.name} is undefined: pass a value, or omit the argument to get the default`;
    if (objection !== undefined) return objection;
  }
  return undefined;
}

/**
 * Only a plain object counts as options. A method that is used as a callback also receives indexes, arrays and events,
 * which do no harm.
 */
function objectionToSurplus(argument: unknown, index: number): string | undefined {
  if (typeof argument !== 'object' || argument === null) return undefined;
  // This also recognises a plain object of another realm.
  const prototype: unknown = Object.getPrototypeOf(argument);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return undefined;
  const names = Object.keys(argument).map((name) => `"${name}"`);
  return names.length === 0 ? undefined : `unknown ${names.join(', ')}; it takes no options as argument ${index + 1}`;
}

/** Returns the result of a refused call, or throws. */
export type Refuse = (method: string, objection: string, signature: Signature, target: unknown) => unknown;

/** Returns a {@link Refuse} that throws or rejects with the given error, as the method would. */
export function refusingWith(errorOf: (method: string, objection: string, target: unknown) => Error): Refuse {
  return (method, objection, { fails }, target) => {
    const error = errorOf(method, objection, target);
    if (fails === 'rejects') return Promise.reject(error);
    throw error;
  };
}

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

/** Replaces each declared method of an object or a prototype with one that checks its arguments first. */
export function guardMethods<T extends object>(
  target: T,
  signatures: SignatureTable,
  refuse: Refuse,
  allowsNull: boolean = false,
): T {
  const methods = target as Record<string, Method>;
  for (const name in signatures) {
    const [signature, method] = [signatures[name]!, methods[name]!];
    if (signature === INTERNAL) continue;
    methods[name] = function checked(...given) {
      const objection = objectionToArguments(signature, given, allowsNull);
      if (objection !== undefined) return refuse(name, objection, signature, this);
      const result = method.apply(this, given);
      return signature.rethrow === undefined ? result : (result as Promise<unknown>).catch(signature.rethrow);
    };
  }
  return target;
}

/** Guards the methods of a class. Call it in a static block, which bundlers drop together with the class. */
export function guardClass(
  { prototype }: { readonly prototype: object },
  signatures: SignatureTable,
  refuse: Refuse,
  { allowsNull = false }: { /** Whether the methods read null as no options. */ readonly allowsNull?: boolean } = {},
): void {
  guardMethods(prototype, signatures, refuse, allowsNull);
  for (const name in signatures) {
    // An inherited method has become an own property, which would be enumerable.
    if (Object.hasOwn(prototype, name)) Object.defineProperty(prototype, name, { enumerable: false });
    Object.defineProperty(Reflect.get(prototype, name), 'name', { value: name });
  }
}
