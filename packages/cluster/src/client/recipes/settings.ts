import { ANY, callListener, hintFor, isPlain, rejects, throws } from '@quorate/patterns/base';
import type { RangeResponse } from '../../protocol/requests.ts';
import type { CallOptions } from '../../protocol/statuses.ts';
import { describeValue, invalidArgument } from '../arguments.ts';
import type { KeyCalls } from '../key-calls.ts';
import { nameText, toBytes, toText } from '../keys.ts';
import { put, remove } from '../operations.ts';
import { CALL, checkCalls } from '../signatures.ts';
import { isCompacted, retryTransient } from './retry.ts';

/** Options for `client.settings()`. */
export interface SettingsOptions<T> extends CallOptions {
  /**
   * Called with all values after each change by any client. Also called before `settings()` resolves if the stored
   * values differ from the defaults.
   */
  readonly onChange?: ((values: Readonly<T>) => void) | undefined;
}

interface Setting {
  /** `undefined` means that the default applies. */
  readonly value: unknown;
  readonly revision: number;
}

/**
 * Configuration that many processes share and that updates live.
 *
 * Each setting is its own key below the name, such as `shop/color`, so changes to different settings do not conflict
 * and any client can make them. Strings are stored as they are, and other values as JSON.
 *
 * @example
 * const settings = await client.settings('shop', { color: 'red', pageSize: 20 });
 * await settings.set({ pageSize: 50 });
 * console.log(settings.values.pageSize);
 */
export class Settings<T extends object> implements AsyncDisposable {
  static {
    checkCalls(Settings, {
      set: rejects(ANY, CALL),
      close: throws(),
    });
  }

  /** The name, which is the prefix of the settings' keys. */
  readonly name: string;
  readonly #client: KeyCalls;
  readonly #defaults: T;
  readonly #onChange: SettingsOptions<T>['onChange'];
  readonly #closing = new AbortController();
  readonly #known = new Map<string, Setting>();
  #values: Readonly<T>;

  /** Loads the current values, and keeps them up to date until these settings or the client are closed. */
  static async open<T extends object>(
    client: KeyCalls,
    name: string,
    defaults: T,
    options: SettingsOptions<T> = {},
  ): Promise<Settings<T>> {
    const settings = new Settings(client, name, defaults, options?.onChange);
    const { onChange: _, ...call } = options ?? {};
    const found = await client.range({ prefix: settings.#prefix }, call);
    settings.#take(found);
    // Updates stop silently when the client closes, and `values` keeps the last known state.
    settings.#follow(found.revision).catch(() => {});
    return settings;
  }

  private constructor(client: KeyCalls, name: string, defaults: T, onChange: SettingsOptions<T>['onChange']) {
    expectObject('the defaults', defaults);
    if (onChange !== undefined && typeof onChange !== 'function')
      throw invalidArgument(`settings: onChange must be a function, not ${describeValue(onChange)}`);
    this.name = nameText(name);
    this.#client = client;
    this.#defaults = frozenCopy({ ...defaults });
    this.#onChange = onChange;
    this.#values = this.#defaults;
  }

  /**
   * The current values, as a frozen object that is replaced on each change. A stored value whose type differs from its
   * default's is ignored.
   */
  get values(): Readonly<T> {
    return this.#values;
  }

  /**
   * Atomically changes settings for all clients. `undefined` resets a setting to its default. `values` reflects the
   * change when this resolves. Rejects with `invalid-request` for an unknown setting or a wrong type.
   */
  async set(changes: { readonly [K in keyof T]?: T[K] | undefined }, options?: CallOptions): Promise<void> {
    expectObject('the changes', changes);
    const asked = Object.entries(changes).map(([setting, value]) => {
      this.#expectSetting(setting, value);
      const key = this.#prefix + setting;
      const bytes = value === undefined ? undefined : toBytes(written(value));
      return { key, bytes, operation: bytes === undefined ? remove(key) : put(key, bytes) };
    });
    if (asked.length === 0) return;
    const { revision } = await this.#client.txn({ then: asked.map(({ operation }) => operation) }, options);
    for (const { key, bytes } of asked) this.#read(key, bytes, revision);
    this.#renew();
  }

  /** Stops following changes. Idempotent. */
  close(): void {
    this.#closing.abort();
  }

  /** Calls {@link close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  get #prefix(): string {
    return `${this.name}/`;
  }

  #expectSetting(setting: string, value: unknown): void {
    const known = Object.keys(this.#defaults);
    if (!known.includes(setting))
      throw invalidArgument(`settings: ${this.name} has no setting named "${setting}"${hintFor(setting, known)}`);
    const preset = this.#defaults[setting as keyof T];
    if (value === undefined) return;
    if (!isAlike(value, preset))
      throw invalidArgument(
        `settings: ${setting} must be ${kindOf(preset)} like its default value, not ${describeValue(value)}`,
      );
    const read = valueOf(written(value), preset);
    if (!isAlike(read, preset))
      throw invalidArgument(
        `settings: ${setting} cannot be ${describeValue(value)}: it is stored as JSON, and would be read back as ${describeValue(read)}`,
      );
  }

  async #follow(from: number): Promise<void> {
    const { signal } = this.#closing;
    for (let revision = from; !signal.aborted;) {
      try {
        for await (const batch of this.#client.watch(
          { prefix: this.#prefix },
          { fromRevision: revision + 1, signal },
        )) {
          for (const { type, kv } of batch.events)
            this.#read(toText(kv.key), type === 'delete' ? undefined : kv.value, kv.modRevision);
          this.#renew();
        }
        return;
      } catch (error) {
        if (!isCompacted(error)) throw error;
      }
      this.#forgetRevisions();
      const found = await retryTransient(this.#client, signal, () =>
        this.#client.range({ prefix: this.#prefix }, { signal }),
      );
      this.#take(found);
      revision = found.revision;
    }
  }

  /** Loads a complete read of the prefix. Settings missing from it get their defaults. */
  #take({ kvs, revision }: RangeResponse): void {
    const found = new Map(kvs.map(({ key, value }) => [toText(key), value]));
    for (const setting of Object.keys(this.#defaults)) {
      const key = this.#prefix + setting;
      this.#read(key, found.get(key), revision);
    }
    this.#renew();
  }

  #read(key: string, bytes: Uint8Array | undefined, revision: number): void {
    const setting = key.slice(this.#prefix.length);
    if (!Object.hasOwn(this.#defaults, setting)) return;
    const preset = this.#defaults[setting as keyof T];
    if ((this.#known.get(setting)?.revision ?? 0) >= revision) return;
    const value = bytes === undefined ? undefined : valueOf(toText(bytes), preset);
    this.#known.set(setting, { value: isAlike(value, preset) ? value : undefined, revision });
  }

  /** Forgets the known revisions, because the cluster may have lost its data and restarted from revision 1. */
  #forgetRevisions(): void {
    for (const [setting, { value }] of this.#known) this.#known.set(setting, { value, revision: 0 });
  }

  #renew(): void {
    const values = { ...this.#defaults } as Record<string, unknown>;
    for (const [setting, { value }] of this.#known) if (value !== undefined) values[setting] = value;
    const before = this.#values as Readonly<Record<string, unknown>>;
    if (Object.keys(values).every((setting) => written(values[setting]) === written(before[setting]))) return;
    this.#values = frozenCopy(values) as Readonly<T>;
    callListener(() => this.#onChange?.(this.#values));
  }
}

/** No reader can then change a setting for the next. */
function frozenCopy<V>(value: V): V {
  if (Array.isArray(value)) return Object.freeze(value.map(frozenCopy)) as V;
  if (!isPlain(value)) return value;
  return Object.freeze(Object.fromEntries(Object.entries(value).map(([name, part]) => [name, frozenCopy(part)]))) as V;
}

function expectObject(what: string, value: object): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw invalidArgument(
      `settings: ${what} must be an object with a value for each setting, not ${describeValue(value)}`,
    );
}

function written(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function valueOf(text: string, preset: unknown): unknown {
  if (typeof preset === 'string') return text;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Whether the value has the type of its default. A default of `null` accepts any type. */
function isAlike(value: unknown, preset: unknown): boolean {
  return preset === null || kindOf(value) === kindOf(preset);
}

function kindOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
