/** Finds the methods and getters of an instance, which a stored copy would lack. */

/** These only affect how an object is printed. */
const COSMETIC = new Set<PropertyKey>(['constructor', Symbol.toStringTag, Symbol.for('nodejs.util.inspect.custom')]);

interface Members {
  /** Describes one of them, such as `the getter total`. */
  readonly any: string | undefined;
  /** The name of a getter that reads a private field. It looks like data. */
  readonly privateGetter: string | undefined;
  /** The names of all getters. */
  readonly getters: readonly string[];
}

const NONE: Members = { any: undefined, privateGetter: undefined, getters: [] };
const byPrototype = new WeakMap<object, Members>();

/**
 * Returns what the application's classes add to an object.
 *
 * @param builtIn The name of the built-in class that the copy will have, such as `Map`.
 */
export function inheritedMembers(value: object, builtIn: string): Members {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return NONE;
  let members = byPrototype.get(prototype);
  if (members === undefined) {
    members = isPrototypeOf(builtIn, prototype) ? NONE : membersOf(prototype, inheritedMembers(prototype, builtIn));
    byPrototype.set(prototype, members);
  }
  return members;
}

/** Describes a function in a field of an instance, or a getter that `Object.keys()` omits. */
export function ownMember(instance: object): string | undefined {
  for (const name of Object.getOwnPropertyNames(instance)) {
    const property = Object.getOwnPropertyDescriptor(instance, name)!;
    if (typeof property.value === 'function' || (property.get && !property.enumerable)) return describe(name, property);
  }
  return undefined;
}

/**
 * Returns the names of an instance's getters, and of its own fields that a copy may leave out: hidden ones, and those
 * that the subclass of a collection adds. It calls no getter.
 */
export function dataMembers(instance: object, builtIn: string): string[] {
  const own = Object.getOwnPropertyNames(instance).filter((name) => {
    const { value, get } = Object.getOwnPropertyDescriptor(instance, name)!;
    return get !== undefined || (value !== undefined && typeof value !== 'function');
  });
  return [...new Set([...own, ...inheritedMembers(instance, builtIn).getters])];
}

const isPrototypeOf = (className: string, prototype: object): boolean =>
  Object.hasOwn(prototype, 'constructor') && prototype.constructor?.name === className;

function membersOf(prototype: object, inherited: Members): Members {
  const members = Reflect.ownKeys(prototype)
    .filter((name) => !COSMETIC.has(name))
    .map((name) => ({ name, property: Object.getOwnPropertyDescriptor(prototype, name)! }))
    .filter(({ property }) => property.get !== undefined || typeof property.value === 'function');
  const [first] = members;
  const reader = members.find(({ property }) => String(property.get).includes('this.#'));
  const getters = members.flatMap(({ name, property }) => (property.get && typeof name === 'string' ? [name] : []));
  return {
    getters: [...getters, ...inherited.getters],
    any: first === undefined ? inherited.any : describe(first.name, first.property),
    privateGetter: reader === undefined ? inherited.privateGetter : String(reader.name),
  };
}

const describe = (name: PropertyKey, { get }: PropertyDescriptor): string =>
  get === undefined ? `the method ${String(name)}()` : `the getter ${String(name)}`;
