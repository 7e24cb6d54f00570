/**
 * Decides what to store of a job or an event that has a schema. Every reader validates it again, and all of them must get
 * the same output, also if the schema generates a default. See docs/internals/runtime.md#schemas.
 */
import { isPlain } from '@quorate/patterns/base';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { isSameValue } from '../../runtime/values/compare.ts';
import { ACCEPTED, deserialise, serialise, storedCopy } from '../../runtime/values/format.ts';
import { byteLength } from '../../runtime/values/size.ts';
import type { Values } from '../../runtime/values/values.ts';
import { VALUE_MAX_BYTES } from './new-jobs.ts';
import { type Owner, type QueueSchema, validatedEagerly, validateSynchronously } from './schema.ts';

/** Yields each value to validate, and receives the schema's output or error. So one rule serves both kinds of schema. */
type Decision<T> = Generator<unknown, T, unknown>;

/** The `settle` methods take the stored form of a value, and return the one to store instead. */
export class SchemaOutputs {
  readonly #values: Values;
  readonly #schema: QueueSchema;
  readonly #owner: Owner;
  #lastSettled: Promise<unknown> = Promise.resolve();

  constructor(values: Values, schema: QueueSchema, owner: Owner = 'queue') {
    this.#values = values;
    this.#schema = schema;
    this.#owner = owner;
  }

  /** Rejects if the value does not match, or if its readers would get different outputs. */
  settle(data: string, what: string): Promise<string> {
    return this.#drive(this.#decide(data, what), what);
  }

  /** Like `settle`, inside a synchronous transaction. */
  settleSynchronously(data: string, what: string): string {
    return this.#driveSynchronously(this.#decide(data, what), what);
  }

  /**
   * Returns `input` without the fields that the schema strips, and without its defaults. It is for a value whose
   * readers generate their own. Rejects if the value does not match.
   */
  strip(input: unknown, what: string): Promise<unknown> {
    return this.#drive(stripped(input), what);
  }

  /** Like `strip`, inside a synchronous transaction. */
  stripSynchronously(input: unknown, what: string): unknown {
    return this.#driveSynchronously(stripped(input), what);
  }

  /**
   * For a job whose sender has gone, as from SQL or a schedule. Its attempt reports a payload that does not match.
   * Calls resolve in their order, also if the schema is asynchronous.
   */
  settleIfValid(data: string): Promise<string> {
    const settling = this.settle(data, 'the payload').catch(() => data);
    const settled = this.#lastSettled.then(() => settling);
    this.#lastSettled = settled;
    return settled;
  }

  async #drive<T>(decision: Decision<T>, what: string): Promise<T> {
    let step = decision.next();
    while (!step.done) {
      const validating = Promise.try(validatedEagerly, this.#schema, step.value, what, this.#owner);
      step = await validating.then(
        (output) => decision.next(output),
        (error: unknown) => decision.throw(error),
      );
    }
    return step.value;
  }

  #driveSynchronously<T>(decision: Decision<T>, what: string): T {
    const advance = (value: unknown): IteratorResult<unknown, T> => {
      let output: unknown;
      try {
        output = validateSynchronously(this.#schema, value, what, this.#owner);
      } catch (error) {
        return decision.throw(error);
      }
      return decision.next(output);
    };
    let step = decision.next();
    while (!step.done) step = advance(step.value);
    return step.value;
  }

  *#decide(data: string, what: string): Decision<string> {
    // The schema may modify its argument, so each use of the input parses it again.
    const input = this.#values.unseal(data);
    const output = yield deserialise(input);
    const text = storableText(output);
    if (text === input) return data;
    // Only the order of the fields differs, or a date has been parsed. The input stays readable with SQL.
    if (text !== undefined && isSameValue(output, deserialise(input))) return data;
    const isStorable = text !== undefined;
    const settled =
      isStorable && (yield* isUnchanged(text)) ? text : yield* completed(deserialise(input), output, isStorable);
    const stored = settled && this.#values.seal(settled);
    if (stored !== undefined && byteLength(stored) <= VALUE_MAX_BYTES) return stored;
    if (isAlike(output, yield deserialise(input))) return data;
    throw invalid(
      `the ${this.#owner}'s schema returns another output each time it checks ${what}, and that output cannot be stored in its place: pass the generated values yourself, or move the schema's transforms into the handler`,
    );
  }
}

function storableText(output: unknown): string | undefined {
  try {
    return serialise('the output', output, { maxBytes: VALUE_MAX_BYTES });
  } catch {
    return undefined;
  }
}

/** Whether the schema accepts its own output, and returns it as it is. */
function* isUnchanged(text: string): Decision<boolean> {
  try {
    return isSameValue(yield deserialise(text), deserialise(text));
  } catch {
    return false;
  }
}

/**
 * Returns the text of `input` with its defaults and without stripped fields, for a schema that transforms others.
 * Comparing two outputs is not enough there, because a default of the current time differs only sometimes. Returns
 * undefined if that changes nothing, or if the schema has another output for that text.
 */
function* completed(input: unknown, output: unknown, isStorable: boolean): Decision<string | undefined> {
  const filled = withDefaults(input, output);
  // A stripped field may decide a part of the output that cannot be compared.
  const text = isStorable || membersAlsoIn(input, output) === input ? storableText(filled) : undefined;
  if (text === undefined || isSameValue(filled, input)) return undefined;
  try {
    return isAlike(output, yield deserialise(text)) ? text : undefined;
  } catch {
    return undefined;
  }
}

function* stripped(input: unknown): Decision<unknown> {
  const copyOf = (value: unknown): unknown => storedCopy('the value', value, ACCEPTED);
  const output = yield copyOf(input);
  const rest = membersAlsoIn(input, output);
  const text = rest === input ? undefined : storableText(output);
  if (text === undefined || !(yield* isUnchanged(text))) return input;
  try {
    // A field can be missing from the output and still decide it, as when the schema renames it.
    return isSameUnlessGenerated(output, yield copyOf(rest), yield copyOf(input)) ? rest : input;
  } catch {
    return input;
  }
}

const haveSameShape = (a: unknown, b: unknown): boolean =>
  Array.isArray(a) ? Array.isArray(b) && a.length === b.length : isPlain(a) && isPlain(b);

/** Returns the members of `output`, with their values from `input` where that has them. */
function withDefaults(input: unknown, output: unknown): unknown {
  if (!haveSameShape(input, output)) return input;
  const own = Object(input);
  if (Array.isArray(output)) return output.map((part, index) => withDefaults(own[index], part));
  const members = Object.entries(Object(output));
  return Object.fromEntries(
    members.map(([name, part]) => [name, Object.hasOwn(own, name) ? withDefaults(own[name], part) : part]),
  );
}

/** Returns `input` itself if `output` has all of its members, at every depth. */
function membersAlsoIn(input: unknown, output: unknown): unknown {
  if (!haveSameShape(input, output)) return input;
  const all = Object.entries(Object(input));
  const kept = all
    .filter(([name]) => Object.hasOwn(Object(output), name))
    .map(([name, part]) => [name, membersAlsoIn(part, Object(output)[name])] as const);
  if (kept.length === all.length && kept.every(([, part], index) => Object.is(part, all[index]![1]))) return input;
  return Array.isArray(input) ? kept.map(([, part]) => part) : Object.fromEntries(kept);
}

/**
 * Whether `other` equals `output`, apart from the values that differ in `again`, a second output for the same input.
 */
function isSameUnlessGenerated(output: unknown, other: unknown, again: unknown): boolean {
  if (isSameValue(output, again)) return isSameValue(output, other);
  if (!(isPlain(output) || Array.isArray(output))) return true;
  return Object.entries(output).every(([name, part]) =>
    isSameUnlessGenerated(part, Object(other)[name], Object(again)[name]),
  );
}

/** Deeper parts count as alike, which also ends the comparison of a circular value. */
const COMPARED_DEPTH_MAX = 4;

/** Like `isSameValue`, but a part that cannot be stored, such as an instance with private fields, counts as alike. */
function isAlike(a: unknown, b: unknown, depth: number = 0): boolean {
  try {
    return isSameValue(a, b);
  } catch {
    if (depth === COMPARED_DEPTH_MAX || !(isPlain(a) || Array.isArray(a))) return true;
    return Object.entries(a).every(([name, part]) => isAlike(part, Object(b)[name], depth + 1));
  }
}
