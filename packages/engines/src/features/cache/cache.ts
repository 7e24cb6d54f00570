/**
 * A cache that one instance fills for all. Each process serves its local copies from a `StaleWhileRevalidate`. On a
 * miss, `loading/fetch.ts` gets the value through the backend, and `invalidation/` removes copies that are outdated.
 */
import { StaleWhileRevalidate } from '@quorate/patterns/resilience';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { settle } from '../../runtime/async/settled.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { type Definition, replacementOf } from '../../runtime/declarations.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { whileAwaited } from '../../runtime/process/lock-scopes.ts';
import { checkFunction } from '../../runtime/validation/arguments.ts';
import { forReader } from '../../runtime/values/shared-copy.ts';
import { type InvalidationGroup, InvalidationGroups, type Member } from './invalidation/group.ts';
import { Tombstones } from './invalidation/tombstones.ts';
import { copyOfKey, recordName, textOfKey } from './key.ts';
import { Loader, type Source } from './loader.ts';
import { Fetch, type FetchRequest, type FetchScope } from './loading/fetch.ts';
import { LoadLeases } from './loading/load-leases.ts';
import { Lookups } from './loading/lookup.ts';
import { type Copy, Refill } from './loading/refill.ts';
import { Writer } from './loading/writer.ts';
import type { CacheGetOptions, CacheLoader, CacheOptions } from './options.ts';
import { BACKEND_TIMEOUT_MS, settingsOf } from './settings.ts';

/** If a fetch fails with an `AbortError`, `StaleWhileRevalidate` starts another for the callers that still wait. */
const CANCELLED = Object.assign(new Error('the caller that started this load has aborted'), { name: 'AbortError' });

/** Wraps an error that every waiting caller should get, because a loader's own timeout is an `AbortError` too. */
class SharedFailure extends Error {}

const unwrapped = (error: unknown): unknown => (error instanceof SharedFailure ? error.cause : error);

/**
 * A read-through cache shared by all instances. Create it with `shared.cache()`.
 *
 * While it is in use, each process reads a small log of its invalidations once a second. After two idle seconds, the
 * next `get()` waits for that read for up to half a second. A process that has missed more than about 250 invalidations
 * reads all its values from the backend again.
 *
 * A value's age is measured by the backend's clock on PostgreSQL, MySQL and Redis, and by the instances' clocks
 * elsewhere. Each cache sends up to 64 reads and 64 writes at a time. Many misses together can therefore delay lock
 * renewals, unless caches have their own pool.
 */
export class Cache<V, Loaded = unknown> {
  /** The name of the cache. */
  readonly name: string;
  readonly #scope: FetchScope<V>;
  readonly #declared: Definition<CacheLoader<V> | null>;
  readonly #loader: Loader<V>;
  readonly #writer: Writer;
  readonly #tombstones: Tombstones;
  readonly #group: InvalidationGroup;
  readonly #member: Member;
  /** Access this through `#copies`. */
  readonly #local: StaleWhileRevalidate<Copy<V>>;
  /** The fetches in flight. A key can have several, because a `get` after an invalidation joins no earlier one. */
  readonly #fetches = new Map<string, Set<FetchRequest<V>>>();

  /** @internal */
  constructor(owner: Context<never>, name: string, load: CacheLoader<V> | null, options: CacheOptions) {
    const context = owner as unknown as Context<unknown>;
    if (load !== null) checkFunction('load', load);
    const settings = settingsOf(context, name, options);
    const { freshMs, staleMs, staleIfErrorMs, entriesMax, report } = settings;
    const { env } = context;
    const advice = "each loader would serve the other's values, so use another name, or pass load to get()";
    this.#declared = context.declarations.define({ subject: `cache ${name}`, identity: [load], advice }, load);
    context.backend.declareUse?.('cache');
    const leases = new LoadLeases(context, settings);
    this.name = name;
    this.#loader = new Loader(context, settings);
    this.#writer = new Writer(context, settings, leases);
    this.#tombstones = new Tombstones(context, settings);
    const refill = new Refill(context, settings, this.#loader, leases, this.#writer);
    this.#scope = { context, settings, leases, refill, lookups: new Lookups(context, settings, leases) };
    this.#local = new StaleWhileRevalidate(env, {
      freshMs,
      staleMs,
      staleIfErrorMs,
      entriesMax,
      budget: context.memory.copies,
      // Each step of a refresh has its own timeout. A second refresh would only add to the load of a slow backend.
      refreshMaxMs: Number.MAX_SAFE_INTEGER,
      ageMs: ({ ageMs, loadedAt = Number.POSITIVE_INFINITY }) => Math.max(ageMs, env.clock.monotonic() - loadedAt),
      onError: (key, error) => error !== CANCELLED && report(key, unwrapped(error)),
    });
    const { group, member } = context.state(InvalidationGroups).join(name, this.#local);
    this.#group = group;
    this.#member = member;
  }

  /** The local copies, without those that have been invalidated. */
  get #copies(): StaleWhileRevalidate<Copy<V>> {
    this.#group.applyTo(this.#member);
    return this.#local;
  }

  /**
   * Returns the value of `key`, loading it if necessary. Rejects with the loader's error if no stale value may be used.
   * While the backend is unreachable, each process loads values for itself. Objects and arrays are frozen.
   *
   * An error of another instance's loader is a plain `Error`, so check its `name`, `code` or `status`. The backend
   * counts as unreachable if it is silent for two seconds. After three timeouts, calls stop waiting for it until it
   * responds again.
   */
  async get(key: string, options: CacheGetOptions<Loaded> = {}): Promise<V> {
    const signal = options.signal ?? undefined;
    const load =
      (options.load as CacheLoader<unknown> as CacheLoader<V>) ?? replacementOf(this.#declared) ?? this.#declared.value;
    if (load === null) throw invalid(`cache ${this.name} has no loader: pass load to get()`);
    checkFunction('load', load);
    const [text, given] = [textOfKey(this.name, key), { key: copyOfKey(key), load }];
    signal?.throwIfAborted();
    const { closing } = this.#scope.context.shutdown;
    const isAfterClose = closing.aborted;
    let isWaiting = true;
    // A caller that aborts leaves its fetch running for the next one, but does not replace one that `close` has
    // aborted.
    const fetch = (): Promise<Copy<V>> =>
      signal?.aborted === true && closing.aborted ? Promise.reject(CANCELLED) : this.#fetch(given, () => isWaiting);
    const join = () => this.#join(text, fetch);
    // After `close`, the first attempt may join a fetch that has been aborted.
    const joinAgain = (error: unknown) => (error instanceof SharedFailure ? Promise.reject(error) : join());
    const { pendingCalls } = this.#scope.context;
    pendingCalls.enter(text.length);
    try {
      const { value } = await whileAwaited(() => orAborted(isAfterClose ? join().catch(joinAgain) : join(), signal));
      return forReader(value);
    } catch (error) {
      throw unwrapped(error);
    } finally {
      isWaiting = false;
      pendingCalls.leave(text.length);
    }
  }

  /**
   * Invalidates `key`, so that the next `get` loads it again. That applies immediately in this process. Other processes
   * stop serving their copy within two seconds after this resolves, provided that they can reach the backend.
   */
  async invalidate(key: string): Promise<void> {
    const text = textOfKey(this.name, key);
    await this.#scope.context.pendingCalls.run(text.length, () => this.#invalidate(key, text));
  }

  async #invalidate(key: string, text: string): Promise<void> {
    const name = recordName(this.name, text);
    const { context, settings } = this.#scope;
    const group = this.#group;
    group.forget(text);
    group.applyTo(this.#member);
    const remove = async (): Promise<void> => {
      await this.#writer.remove(name);
      await this.#tombstones.add(name).catch((error) => settings.report(key, error));
    };
    const limits = { what: `invalidating ${name}`, shedAfterMs: BACKEND_TIMEOUT_MS };
    const removed = group.removals.join(name, () => context.limiters.calls('cache').run(remove, limits));
    // Publish after the removal, or other instances would read the old value again.
    await context.shutdown.track(removed.then(() => group.log.publish(text, settings.usefulMs)));
  }

  /** After a pause of this process, the fetch in flight may have timed out or gone stale before this caller arrived. */
  async #join(text: string, fetch: () => Promise<Copy<V>>): Promise<Copy<V>> {
    const { freshMs, staleMs, loadMs } = this.#scope.settings;
    const arrivedAt = this.#scope.context.env.clock.monotonic();
    const catchingUp = this.#group.log.catchUp();
    if (catchingUp !== undefined) await catchingUp;
    try {
      const { value: copy, freshness } = await this.#copies.get(text, fetch);
      const ageMaxMs = freshMs + staleMs + Math.max(loadMs, BACKEND_TIMEOUT_MS);
      const wasTooOld = arrivedAt - (copy.loadedAt ?? arrivedAt) > ageMaxMs;
      if (freshness !== 'fresh' || !(wasTooOld || this.#loader.wasOverdueAt(copy.insteadOf, arrivedAt))) return copy;
    } catch (error) {
      if (!this.#loader.wasOverdueAt(unwrapped(error), arrivedAt)) throw error;
    }
    return (await this.#copies.get(text, fetch)).value;
  }

  /**
   * Every waiting caller gets the error of this fetch, unless `close` has aborted it. They then fetch again.
   *
   * @param isWaiting Whether the caller that started the fetch is still waiting.
   */
  async #fetch({ key, load }: Source<V>, isWaiting: () => boolean): Promise<Copy<V>> {
    const { closing } = this.#scope.context.shutdown;
    const wasClosing = closing.aborted;
    const text = textOfKey(this.name, key);
    const fetches = this.#fetches.get(text) ?? new Set();
    const request: FetchRequest<V> = {
      key,
      load,
      name: recordName(this.name, text),
      throwIfUnwanted() {
        if (closing.aborted !== wasClosing && !isWaiting()) throw CANCELLED;
      },
      // One load serves all the fetches that began before it.
      share(loading) {
        for (const other of fetches) other.sharedLoad ??= loading;
      },
      replace: (stale, fresh) => this.#copies.replace(text, fresh, ({ revision }) => revision === stale.revision),
    };
    this.#fetches.set(text, fetches.add(request));
    const result = await settle(this.#runFetch(request, text));
    fetches.delete(request);
    if (fetches.size === 0) this.#fetches.delete(text);
    if (result.status === 'fulfilled') return result.value;
    // The local copy must not stand in for the failed load if it has been invalidated.
    const { orphanedRevision } = request;
    const wasInvalidated = orphanedRevision && (await this.#tombstones.wasInvalidated(request.name));
    if (wasInvalidated && orphanedRevision === this.#copies.peek(text)?.revision) this.#copies.forget(text);
    throw closing.aborted === wasClosing ? new SharedFailure(key, { cause: result.reason }) : result.reason;
  }

  async #runFetch(request: FetchRequest<V>, text: string): Promise<Copy<V>> {
    const { context, refill } = this.#scope;
    for (;;) {
      // The backend has the old value until this process's own removal has finished.
      const removal = this.#group.removals.last(request.name);
      const removed =
        removal && (await settle(withTimeout(context.env, BACKEND_TIMEOUT_MS, request.name, () => removal)));
      if (removed?.status === 'rejected') return refill.alone(request);
      const result = await new Fetch(this.#scope, request, this.#copies.peek(text)).run();
      if (result !== 'restart') return result;
    }
  }
}
