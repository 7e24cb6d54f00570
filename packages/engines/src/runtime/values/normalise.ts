/** Decides what is stored of a value that is not plain JSON, and refuses what cannot be stored. */
import { isPlain } from '@quorate/patterns/base';
import { invalid } from '../errors/engine-error.ts';
import { errorDetailsOf } from '../errors/error-details.ts';
import { droppedOf, markDropped } from './dropped.ts';
import { durationOf, fieldsOfDuration, isError, isTemporal, kindOf, temporalClassOf } from './kinds.ts';
import { dataMembers, inheritedMembers, ownMember } from './members.ts';
import { DEPTH_MAX, isJsonNumber } from './plain-json.ts';
import { valueTooLarge } from './size.ts';

/** By default, a value is refused if its copy would lack a method or a getter. */
export interface ValueRules {
  readonly maxBytes: number;
  readonly depthMax?: number | undefined;
  /** Stores an instance as its fields, or as the result of `toJSON()`. For results, since their work has been done. */
  readonly convertsInstances?: boolean | undefined;
  /** Converts instances, and also leaves out the functions in a plain object. For values whose type says so. */
  readonly dropsMethods?: boolean | undefined;
}

/** A value with more objects is measured before it is copied. Parts that it repeats could otherwise fill the heap. */
const UNMEASURED_OBJECTS_MAX = 50_000;
/** A value just past the limit is serialised, so that the error can report its size. */
const SLACK_MAX_BYTES = 2 ** 19;

/** Their contents are internal, even if they have some properties. */
const OPAQUE = new Set(['Blob', 'File', 'Headers', 'URLSearchParams', 'WeakMap', 'WeakSet']);
/** These are stored with the methods of their built-in class, as typed arrays are. */
const BUILT_IN = new Set([
  'Array',
  'Map',
  'Set',
  'Date',
  'RegExp',
  'URL',
  'ArrayBuffer',
  'String',
  'Number',
  'Boolean',
]);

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
  /** Whether an object in the copy lacks a getter or a hidden field. */
  hasDropped = false;
  readonly #what: string;
  readonly #rules: ValueRules;
  readonly #ancestors = new Set<object>();
  readonly #path: (string | number)[] = [];
  readonly #convertsInstances: boolean;
  #lengthLeft = 0;
  /** Below zero, the rest of the value is only measured. */
  #objectsLeft = 0;

  constructor(what: string, rules: ValueRules) {
    this.#what = what;
    this.#rules = rules;
    this.#convertsInstances = rules.convertsInstances === true || rules.dropsMethods === true;
  }

  copy(value: unknown): unknown {
    const copy = this.#walk(value, UNMEASURED_OBJECTS_MAX);
    return this.#objectsLeft >= 0 ? copy : this.#walk(value, Number.POSITIVE_INFINITY);
  }

  #walk(value: unknown, objectsMax: number): unknown {
    const { maxBytes } = this.#rules;
    this.#lengthLeft = maxBytes + Math.min(maxBytes, SLACK_MAX_BYTES);
    this.#objectsLeft = objectsMax;
    return this.#copy(value);
  }

  #copy(value: unknown): unknown {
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
    return --this.#objectsLeft < 0 ? null : copy;
  }

  #copyObject(value: object): unknown {
    if (isError(value)) return this.#copyError(value);
    const kind = kindOf(value);
    if (kind === 'Promise') throw this.#refusal('a Promise', 'await it');
    if (OPAQUE.has(kind)) throw this.#refusal(`a ${kind}`);
    if (!this.#convertsInstances) this.#checkMembers(value, kind);
    const leaf = this.#copyLeaf(value, kind);
    if (leaf !== undefined) return this.#marked(this.#typed(leaf), value, kind);
    const { toJSON } = value as { toJSON?: unknown };
    if (typeof toJSON === 'function') {
      if (!this.#convertsInstances) throw this.#lossOf(value, 'the method toJSON()');
      const json: unknown = toJSON.call(value, String(this.#path.at(-1) ?? ''));
      if (json !== value) return this.#copy(json);
    }
    if (kind === 'String' || kind === 'Number' || kind === 'Boolean') return this.#copy(value.valueOf());
    // Callbacks often return it incidentally. Its body is a stream, and its URL may contain a secret.
    if (kind === 'Response') return { ok: (value as Response).ok, status: (value as Response).status };
    return this.#marked(this.#copyParts(value, kind), value, kind);
  }

  #copyParts(value: object, kind: string): object {
    if (Array.isArray(value)) return this.#copyItems(value);
    if (kind === 'Set') return this.#typed(new Set(this.#copyItems(value as Set<unknown>)));
    if (kind === 'Map') return this.#typed(this.#copyMap(value as Map<unknown, unknown>));
    const names = Object.keys(value);
    if (names.length === 0 && kind !== 'Object') throw this.#refusal(`a ${kind}`);
    const { any: member, privateGetter: getter } = inheritedMembers(value, 'Object');
    if (names.length === 0 && member !== undefined) throw this.#refusal(`${describe(value)} without public fields`);
    if (getter !== undefined)
      throw this.#refusal(
        `${describe(value)} whose ${getter} is in a private field`,
        'add toJSON(), or pass plain data',
      );
    // In a class, a field that holds a function is a method.
    const dropsMethods = !isPlain(value) || this.#rules.dropsMethods === true;
    return this.#copyFields(value as Record<string, unknown>, names, dropsMethods);
  }

  /** Records what `copy` lacks of `value`, which may itself be a stored copy. */
  #marked(copy: object, value: object, kind: string): object {
    const isInstance = kind !== 'Object' ? isSubclass(value, copy) : !isPlain(value);
    const names = droppedOf(value) ?? (isInstance ? lostMembers(value, kind) : undefined);
    if (names === undefined || !markDropped(copy, names)) return copy;
    this.hasDropped = true;
    return this.#typed(copy);
  }

  #checkMembers(value: object, kind: string): void {
    if (isPlain(value) || isTemporal(kind) || globalThis.Buffer?.isBuffer(value)) return;
    const isBuiltIn = BUILT_IN.has(kind) || ArrayBuffer.isView(value);
    const member = isBuiltIn
      ? inheritedMembers(value, kind).any
      : (inheritedMembers(value, 'Object').any ?? ownMember(value));
    if (member !== undefined) throw this.#lossOf(value, member);
  }

  #copyError(error: Error): object {
    const copy = new StoredError(error);
    this.#count(JSON.stringify(copy.details).length);
    return this.#typed(copy);
  }

  /** Returns undefined unless it is a built-in type without parts. */
  #copyLeaf(value: object, kind: string): object | undefined {
    if (kind === 'Date') return new Date((value as Date).getTime());
    if (kind === 'RegExp') return new RegExp(value as RegExp);
    if (kind === 'URL') return new URL((value as URL).href);
    if (isTemporal(kind)) return copyOfTemporal(value, kind);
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
    let index = 0;
    for (const item of items) {
      this.#count(1);
      this.#path.push(index++);
      const part = this.#copy(item);
      if (this.#objectsLeft >= 0) copy.push(part);
      this.#path.pop();
    }
    return copy;
  }

  #copyMap(map: Map<unknown, unknown>): Map<unknown, unknown> {
    const copy = new Map<unknown, unknown>();
    let index = 0;
    for (const [key, item] of map) {
      this.#path.push(typeof key === 'string' ? key : index);
      index++;
      copy.set(this.#copy(key), this.#copy(item));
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
      fields.push([name, this.#copy(field)]);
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

  #lossOf(value: object, member: string): Error {
    return this.#refusal(`${isPlain(value) ? 'an object' : describe(value)} with ${member}`);
  }

  #refusal(problem: string, advice: string = 'convert it to plain data'): Error {
    const path = this.#path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('');
    const where = path === '' ? this.#what : `${path.replace(/^\./, '')} in ${this.#what}`;
    return invalid(`${where} is ${problem}, which cannot be stored: ${advice}`);
  }
}

/** Typed arrays are left out, because each of their items is a property. */
const isSubclass = (value: object, copy: object): boolean =>
  Object.getPrototypeOf(value) !== Object.getPrototypeOf(copy) && !ArrayBuffer.isView(value);

/** An enumerable field of an object is copied, unless it is undefined or a method. */
function lostMembers(instance: object, kind: string): string[] {
  if (BUILT_IN.has(kind)) return dataMembers(instance, kind);
  if (isTemporal(kind)) return [];
  return dataMembers(instance, 'Object').filter((name) => !Object.prototype.propertyIsEnumerable.call(instance, name));
}

const describe = (value: object): string => `an instance of ${value.constructor?.name || 'a class'}`;

/** The instance of a polyfill becomes a native one. Returns undefined if the runtime has no `Temporal`. */
function copyOfTemporal(value: object, kind: string): object | undefined {
  const native = temporalClassOf(kind);
  return native && (kind === 'Temporal.Duration' ? durationOf(fieldsOfDuration(value)) : native.from(String(value)));
}
