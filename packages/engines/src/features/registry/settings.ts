import { hintFor, isPlain } from '@quorate/patterns/base';
import type { RecordStore } from '../../ports/backend.ts';
import { Coalescer } from '../../runtime/async/coalescer.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import { boundOption, checkAbove, checkName } from '../../runtime/validation/arguments.ts';
import { ACCEPTED, deserialise, serialise, storedCopy } from '../../runtime/values/format.ts';
import { kindOf as tagOf } from '../../runtime/values/kinds.ts';
import { forReader } from '../../runtime/values/shared-copy.ts';
import { RECORD_MAX_BYTES } from '../../runtime/values/size.ts';
import { toJsonText } from '../../runtime/values/to-json.ts';
import type { Values } from '../../runtime/values/values.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { type Fields, fieldsOf, withNewFields } from './nested-defaults.ts';
import { pollChanges, untilClosed } from './polling.ts';

/** Options of `shared.settings()`. */
export interface SettingsOptions<T> extends StopOptions {
  /**
   * Receives the values after each change by any instance. If they differ from the defaults, it is also called before
   * `settings()` resolves.
   *
   * It is not awaited, and an error that it throws becomes a warning.
   */
  readonly onChange?: ((values: Readonly<T>) => void) | undefined;
  /** Polling interval in milliseconds. Default 1,000. */
  readonly pollMs?: number;
}

/** The settings that have been set. The others have their defaults. */
type Changed = Readonly<Record<string, unknown>>;

/** The record's entry with the fields that each setting's default had when it was set. This is a stored format. */
const DEFAULT_FIELDS = '$quorate.defaultFields';

const ATTEMPTS_MAX = 20;
/** After this many conflicts, writers back off by a random delay that grows by up to `PAUSE_MS` per attempt. */
const IMMEDIATE_ATTEMPTS = 3;
const PAUSE_MS = 50;

/**
 * Dynamic configuration shared by all instances. It is stored in one record, so values that are set together are seen
 * together. Create it with `shared.settings()`.
 *
 * An instance can skip intermediate values. The fields of a nested object are not checked. A field that is added to its
 * default later has that default, and a field that `set()` has left out stays absent.
 *
 * If you edit the record `settings/NAME` in SQL, also set `rev = rev + 1`, or a concurrent `set()` can undo the edit.
 * If it is not valid JSON, the defaults apply with a `QUORATE_SETTINGS` warning, until `set()` replaces it.
 */
export class Settings<T extends object> implements AsyncDisposable {
  /** The name of these settings. */
  readonly name: string;
  readonly #env: EngineEnv;
  readonly #records: RecordStore;
  readonly #warnings: Warnings;
  readonly #format: Values;
  readonly #defaults: T;
  readonly #onChange: (values: Readonly<T>) => void;
  readonly #closing = new AbortController();
  #changed: Changed = {};
  #revision = 0n;
  /**
   * The record's content. It can change without a new revision, after a manual edit or when the backend is recreated.
   */
  #text = '{}';
  #values: Readonly<T>;
  /** The changes requested while the previous write was in flight, merged. */
  #unsent: Changed = {};
  readonly #writes = new Coalescer<void>();

  /** Reads the current values and starts watching for changes. @internal */
  static async open<Tx, T extends object>(
    context: Context<Tx>,
    name: string,
    defaults: T,
    options: SettingsOptions<T> = {},
  ): Promise<Settings<T>> {
    const settings = new Settings(context as unknown as Context<unknown>, name, defaults, options);
    await settings.#poll();
    const pollMs = checkAbove('pollMs', options.pollMs ?? 1000, 0);
    const { signal } = settings.#closing;
    void outsideAll(() => pollChanges(context, settings.#key, pollMs, signal, (stopped) => settings.#poll(stopped)));
    return settings;
  }

  private constructor(context: Context<unknown>, name: string, defaults: T, options: SettingsOptions<T>) {
    this.name = checkName(name);
    checkObject('the defaults', defaults);
    this.#env = context.env;
    this.#warnings = context.warnings;
    this.#format = context.values;
    this.#records = withTimeouts(context.env, context.backend.records);
    const copies = Object.entries(defaults).map(([setting, value]) => [
      setting,
      copyOf(`the default of ${setting}`, value),
    ]);
    this.#defaults = Object.fromEntries(copies);
    this.#onChange = untilClosed(
      context,
      `onChange of settings ${name}`,
      boundOption(options, 'onChange'),
      this.#closing.signal,
    );
    this.#values = this.#defaults;
  }

  /**
   * The current values, which are frozen. Each change produces a new object. A stored value of another type than its
   * default is ignored.
   */
  get values(): Readonly<T> {
    return forReader(this.#values);
  }

  /**
   * Changes settings atomically for all instances. `undefined` restores a default. Resolves when `values` has the
   * change. Of overlapping calls in one process, the later one wins.
   */
  async set(changes: { readonly [K in keyof T]?: T[K] | undefined }): Promise<void> {
    checkObject('the changes', changes);
    const read = Object.entries(changes).map(([setting, value]) => [setting, this.#read(setting, value)] as const);
    this.#unsent = { ...this.#unsent, ...Object.fromEntries(read) };
    return this.#writes.join(this.name, () => {
      const unsent = this.#unsent;
      this.#unsent = {};
      return this.#write(unsent);
    });
  }

  async #write(changes: Changed): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      // Also read before the first attempt: a manual edit may have kept the revision.
      await this.#poll();
      // Keep what others have set, including settings that only a newer version of the application knows.
      const text = this.#format.seal(serialise('the settings', this.#recordWith(changes), ACCEPTED));
      const known = this.#revision;
      const { stored, revision } = await this.#records.put(this.#key, new TextEncoder().encode(text), known);
      if (stored) return this.#apply(text, revision, known);
      if (attempt >= IMMEDIATE_ATTEMPTS)
        await sleep(this.#env, this.#env.random.stream('engine settings').float() * attempt * PAUSE_MS);
    }
    throw new EngineError(
      'unavailable',
      `settings ${this.name} could not be updated because of continuous concurrent changes: try again`,
      {
        outcome: 'not-applied',
      },
    );
  }

  #recordWith(changes: Changed): Changed {
    const fields = new Map(Object.entries(defaultFieldsIn(this.#changed)));
    for (const [setting, value] of Object.entries(changes)) {
      if (isPlain(value)) fields.set(setting, fieldsOf(this.#defaults[setting as keyof T]));
      else fields.delete(setting);
    }
    return { ...this.#changed, ...changes, [DEFAULT_FIELDS]: fields.size > 0 ? Object.fromEntries(fields) : undefined };
  }

  /** Stops watching for changes. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  /** Calls `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  get #key(): string {
    return `settings/${this.name}`;
  }

  async #poll(stopped?: AbortSignal): Promise<void> {
    const known = this.#revision;
    const stored = await this.#records.get(this.#key);
    if (stopped?.aborted) return;
    const revision = stored?.revision ?? 0n;
    const text = stored === undefined ? '{}' : new TextDecoder().decode(stored.value);
    if (revision !== this.#revision || text !== this.#text) this.#apply(text, revision, known);
  }

  /** Applies a response. `known` is the revision that was current here when the request was sent. */
  #apply(text: string, revision: bigint, known: bigint): void {
    // Ignore a response that was overtaken. Any other counts, even with a lower revision: the record may have been
    // deleted, or a backup restored.
    if (known !== this.#revision && revision <= this.#revision) return;
    const changed = changedIn(this.#warnings, this.name, this.#format.unseal(text));
    this.#text = text;
    this.#changed = changed;
    this.#revision = revision;
    const fields = defaultFieldsIn(changed);
    const entries = Object.entries(this.#defaults).map(([setting, defaultValue]) => {
      const value = Object.hasOwn(changed, setting) ? changed[setting] : undefined;
      if (value === undefined || !hasTypeOf(value, defaultValue)) return [setting, defaultValue];
      // Without the fields, as after an edit by hand, it is unknown which ones were left out on purpose.
      return [setting, Object.hasOwn(fields, setting) ? withNewFields(value, defaultValue, fields[setting]!) : value];
    });
    const values = Object.fromEntries(entries) as T;
    if (toJsonText(values) === toJsonText(this.#values)) return;
    this.#values = values;
    this.#onChange(this.values);
  }

  /** Validates a value, and returns it as other instances will read it. */
  #read(setting: string, value: unknown): unknown {
    const known = Object.keys(this.#defaults);
    if (!known.includes(setting))
      throw invalid(`there is no setting "${setting}" in ${this.name}${hintFor(setting, known)}`);
    const defaultValue = this.#defaults[setting as keyof T];
    if (value === undefined) return undefined;
    if (!hasTypeOf(value, defaultValue))
      throw invalid(`${setting} must be ${kindOf(defaultValue)}, like its default, not ${shown(value)}`);
    const read = copyOf(setting, value);
    if (!hasTypeOf(read, defaultValue))
      throw invalid(`${setting} cannot be ${shown(value)}: other instances would read ${shown(read)}`);
    if (Number.isNaN(read)) throw invalid(`${setting} must be a number, not NaN`);
    return read;
  }
}

function changedIn(warnings: Warnings, name: string, text: string): Changed {
  try {
    const found: unknown = deserialise(text);
    return typeof found === 'object' && found !== null ? (found as Changed) : {};
  } catch {
    // The record was edited by hand.
    const warning = `the record of settings ${name} is not valid JSON: the defaults apply until the next set() replaces it`;
    warnings.emit('QUORATE_SETTINGS', warning);
    return {};
  }
}

const defaultFieldsIn = (changed: Changed): Fields => Object(changed[DEFAULT_FIELDS]);

const copyOf = (what: string, value: unknown): unknown => storedCopy(what, value, { maxBytes: RECORD_MAX_BYTES });

function checkObject(what: string, value: unknown): void {
  if (!isObject(value)) throw invalid(`${what} must be an object with a value for each setting, not ${shown(value)}`);
  if (tagOf(value) !== 'Object' && Object.keys(value as object).length === 0)
    throw invalid(`${what} must be an object with a value for each setting, not a ${tagOf(value)}`);
}

const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value);

/** A default of null allows any type. */
const hasTypeOf = (value: unknown, defaultValue: unknown): boolean =>
  defaultValue === null || kindOf(value) === kindOf(defaultValue);

function kindOf(value: unknown): string {
  if (value === null) return 'null';
  if (value === undefined) return 'undefined (a default of null allows any value)';
  if (Array.isArray(value)) return 'an array';
  if (typeof value !== 'object') return `a ${typeof value}`;
  return tagOf(value) === 'Object' ? 'an object' : `a ${tagOf(value)}`;
}
