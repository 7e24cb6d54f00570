/** Decides what is stored of a value that is not plain JSON, and refuses what cannot be stored. */
import { isPlain } from '@quorate/patterns/base';
import { invalid } from '../errors/engine-error.ts';
import { errorDetailsOf } from '../errors/error-details.ts';
import { DEPTH_MAX, isJsonNumber } from './plain-json.ts';
import { valueTooLarge } from './size.ts';

export interface ValueRules {
  readonly maxBytes: number;
  readonly depthMax?: number | undefined;
  /** Refuses an instance of the application's classes, instead of storing its fields or the result of `toJSON()`. */
  readonly refusesInstances?: boolean | undefined;
  /** Leaves out the functions in a plain object, instead of refusing them. For values whose type says so. */
  readonly dropsMethods?: boolean | undefined;
}

/** Unlike `instanceof`, this recognises objects from another realm, as in Jest. */
export const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

/** Their contents are internal, even if they have some properties. */
const OPAQUE = new Set(['Promise', 'Blob', 'File', 'Headers', 'URLSearchParams']);

/** Takes the place of an error in a normalised value. */
export class StoredError {
  readonly details: unknown;

  constructor(error: unknown) {
    this.details = errorDetailsOf(error);
  }
}

/** Copies one value into a tree of built-in types. */
export class Normaliser {
  /** Whether the copy contains something that JSON would change. */
  isTyped = false;
  readonly #what: string;
  readonly #rules: ValueRules;
  readonly #ancestors = new Set<object>();
  readonly #path: (string | number)[] = [];
  #lengthLeft: number;

  constructor(what: string, rules: ValueRules) {
    this.#what = what;
    this.#rules = rules;
    // With some slack, a value just past the limit is serialised, and the error can report its size.
    this.#lengthLeft = 2 * rules.maxBytes;
  }

  copy(value: unknown): unknown {
    this.#count(typeof value === 'string' ? value.length + 2 : 1);
    if (typeof value === 'function' || typeof value === 'symbol') throw this.#refusal(`a ${typeof value}`);
    if (typeof value !== 'object' || value === null) {
      if (value === undefined || typeof value === 'bigint') this.isTyped = true;
      if (typeof value === 'number' && !isJsonNumber(value)) this.isTyped = true;
      return value;
    }
    if (this.#ancestors.has(value)) throw this.#refusal('a circular reference');
    const { depthMax = DEPTH_MAX } = this.#rules;
    if (this.#ancestors.size === depthMax) throw invalid(`${this.#what} is nested more than ${depthMax} levels deep`);
    this.#ancestors.add(value);
    const copy = this.#copyObject(value);
    this.#ancestors.delete(value);
    return copy;
  }

  #copyObject(value: object): unknown {
    const kind = kindOf(value);
    const leaf = this.#copyLeaf(value, kind);
    if (leaf !== undefined) return this.#typed(leaf);
    const isInstance = !Array.isArray(value) && !isPlain(value);
    const { toJSON } = value as { toJSON?: unknown };
    if (typeof toJSON === 'function') {
      if (this.#rules.refusesInstances) throw this.#refusal(describe(value));
      const json: unknown = toJSON.call(value, String(this.#path.at(-1) ?? ''));
      if (json !== value) return this.copy(json);
    }
    if (Array.isArray(value)) return this.#copyItems(value);
    if (kind === 'Set') return this.#typed(new Set(this.#copyItems(value as Set<unknown>)));
    if (kind === 'Map') return this.#typed(this.#copyMap(value as Map<unknown, unknown>));
    if (kind === 'Error' || kind === 'DOMException') return this.#typed(new StoredError(value));
    if (kind === 'String' || kind === 'Number' || kind === 'Boolean') return this.copy(value.valueOf());
    if (isInstance && this.#rules.refusesInstances) throw this.#refusal(describe(value));
    // Callbacks often return it incidentally. Its body is a stream, and its URL may contain a secret.
    if (kind === 'Response') return { ok: (value as Response).ok, status: (value as Response).status };
    if (kind === 'Promise') throw this.#refusal('a Promise', 'await it');
    const names = Object.keys(value);
    if (OPAQUE.has(kind) || (names.length === 0 && kind !== 'Object')) throw this.#refusal(`a ${kind}`);
    if (names.length === 0 && hasMethods(value)) throw this.#refusal(`${describe(value)} without public fields`);
    const getter = isInstance ? privateGetterOf(Object.getPrototypeOf(value)) : undefined;
    if (getter !== undefined)
      throw this.#refusal(
        `${describe(value)} whose ${getter} is in a private field`,
        'add toJSON(), or pass plain data',
      );
    // In a class, a field that holds a function is a method.
    return this.#copyFields(value as Record<string, unknown>, names, isInstance || this.#rules.dropsMethods === true);
  }

  /** Returns undefined unless it is a built-in type without parts. */
  #copyLeaf(value: object, kind: string): object | undefined {
    if (kind === 'Date') return new Date((value as Date).getTime());
    if (kind === 'RegExp') return new RegExp(value as RegExp);
    if (kind === 'URL') return new URL((value as URL).href);
    if (kind !== 'ArrayBuffer' && !ArrayBuffer.isView(value)) return undefined;
    this.#count((value as ArrayBuffer).byteLength);
    if (!ArrayBuffer.isView(value)) return (value as ArrayBuffer).slice(0);
    if (globalThis.Buffer?.isBuffer(value)) return value.subarray();
    // The rest of its buffer may hold unrelated data, which must not be stored.
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
    const View = Reflect.get(globalThis, kind) as new (buffer: ArrayBuffer) => object;
    return new View(bytes.buffer);
  }

  #copyItems(items: Iterable<unknown>): unknown[] {
    const copy: unknown[] = [];
    for (const item of items) {
      this.#path.push(copy.length);
      copy.push(this.copy(item));
      this.#path.pop();
    }
    return copy;
  }

  #copyMap(map: Map<unknown, unknown>): Map<unknown, unknown> {
    const copy = new Map<unknown, unknown>();
    for (const [key, item] of map) {
      this.#path.push(typeof key === 'string' ? key : copy.size);
      copy.set(this.copy(key), this.copy(item));
      this.#path.pop();
    }
    return copy;
  }

  #copyFields(object: Record<string, unknown>, names: readonly string[], dropsMethods: boolean): object {
    const fields: [string, unknown][] = [];
    for (const name of names) {
      const field = object[name];
      if (field === undefined || (dropsMethods && typeof field === 'function')) continue;
      this.#count(name.length + 3);
      this.#path.push(name);
      fields.push([name, this.copy(field)]);
      this.#path.pop();
    }
    return Object.fromEntries(fields);
  }

  #typed(copy: object): object {
    this.isTyped = true;
    return copy;
  }

  #count(length: number): void {
    this.#lengthLeft -= length;
    if (this.#lengthLeft < 0) throw valueTooLarge(this.#what, this.#rules.maxBytes);
  }

  #refusal(problem: string, advice: string = 'convert it to plain data'): Error {
    const path = this.#path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('');
    const where = path === '' ? this.#what : `${path.replace(/^\./, '')} in ${this.#what}`;
    return invalid(`${where} is ${problem}, which cannot be stored: ${advice}`);
  }
}

const describe = (value: object): string => `an instance of ${value.constructor?.name || 'a class'}`;

const privateGetters = new WeakMap<object, string | undefined>();

/** Returns the name of a getter that reads a private field. It looks like data, but a copy would lack it. */
function privateGetterOf(prototype: object | null): string | undefined {
  if (prototype === null) return undefined;
  if (!privateGetters.has(prototype)) {
    const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype));
    const [name] = properties.find(([, { get }]) => String(get).includes('this.#')) ?? [];
    privateGetters.set(prototype, name ?? privateGetterOf(Object.getPrototypeOf(prototype)));
  }
  return privateGetters.get(prototype);
}

/** Whether its class defines more than a constructor. The row classes of drivers often do not. */
const hasMethods = (value: object): boolean =>
  !isPlain(value) && Reflect.ownKeys(Object.getPrototypeOf(value)).length > 1;
