import type { Coordinator } from '@quorate/engines';
import {
  attach,
  boundary,
  CodecUse,
  type Context,
  checkDurable,
  checked,
  checkFrom,
  invalid,
  orAborted,
  type Running,
  Startup,
  shown,
  stopOnAbort,
} from '@quorate/engines/internal';
import { rejects } from '@quorate/patterns/base';
import { ActorSystem } from '../actor-system.ts';
import { declareActors } from '../runtime/hot-reload.ts';
import { type ActorCallOptions, type ActorStub, type ActorType, type AnyActor, checkType } from './definition.ts';
import { type ActorsOptions, networkSettingsOf, settingsOf } from './options.ts';

/** The life cycle of the result of {@link startActors}. */
export interface ActorsHandle extends AsyncDisposable {
  /**
   * Hands this process's actors over to the other processes, and waits for its pending calls. New calls reject with
   * `closed`. After `timeoutMs` (default 10,000), handlers that are still running are abandoned, and their callers
   * retry on another process. Closing the coordinator does the same.
   */
  close(options?: { readonly timeoutMs?: number | undefined }): Promise<void>;
}

/** The result of {@link startActors}: for each type of actor, a function that returns the stub of one actor. */
export type Actors<Types extends Readonly<Record<string, AnyActor>>> = ActorsHandle & {
  readonly [Name in keyof Types]: (id: string, options?: ActorCallOptions) => ActorStub<Types[Name]>;
};

const CLOSE_MS = 10_000;
/** After Ctrl-C, a person is waiting. */
const INTERRUPT_MS = 2000;

/**
 * Starts hosting and calling durable actors. Call it with the same types in every process. Each actor runs in one of
 * them, and a call that returns has changed its state exactly once, durably. The process stays alive until `close()`.
 *
 * Rejects if the backend has no tables for actors yet (`not-prepared`), if the options disagree with those of the
 * running processes (`mismatch`), if those cannot connect to this one (`refused`), or if the backend is full
 * (`unavailable`, with the reason `no-space`). On `node.shared()`, it waits through an outage, unless `signal` aborts or
 * a given `timeoutMs` has passed.
 *
 * Without a signal handler of your own, running calls get ten seconds after SIGTERM, and two after Ctrl-C. While the
 * backend is unreachable, changes wait and reads stop within `ttlMs`. Calls then fail with `timed-out`.
 *
 * @example
 * const actors = await startActors(shared, { cart });
 * await actors.cart('ann').add('tea');
 * await actors.close();
 */
export async function startActors<Types extends Readonly<Record<string, AnyActor>>, Tx>(
  shared: Coordinator<Tx>,
  types: Types,
  options: ActorsOptions = {},
): Promise<Actors<Types>> {
  const context = attach(shared, 'startActors');
  const entries = entriesOf(types);
  const [settings, network] = [settingsOf(options), networkSettingsOf(options)];
  context.shutdown.closing.throwIfAborted();
  const stopping = new AbortController();
  const running: Running = { stopping: stopping.signal, stop: async () => (await started).close() };
  const start = async (): Promise<ActorsHandle> => {
    const hosted = settings.clientOnly ? [] : entries.map(([, type]) => type);
    await declareActors(context, settings.group, hosted, running);
    await checkDurable(context);
    const byName = new Map(entries.map(([, type]) => [type.name, type]));
    const join = async (): Promise<ActorSystem> => {
      await context.state(CodecUse).admitWork(false);
      return ActorSystem.start(context, byName, settings, network);
    };
    return handleOf(context, await context.state(Startup).run('startActors()', join, options), entries, stopping);
  };
  const started = start();
  started.catch(() => stopping.abort());
  const stoppable = started.then((handle) => stopOnAbort(context, options.signal, handle) as Actors<Types>);
  return context.state(Startup).waitsForBackend ? orAborted(stoppable, options.signal ?? undefined) : stoppable;
}

const HANDLE = boundary<ActorsHandle>('actors', { close: rejects({ timeoutMs: true }) });

function handleOf(
  context: Context<unknown>,
  system: ActorSystem,
  entries: readonly [name: string, type: ActorType][],
  stopping: AbortController,
): ActorsHandle {
  const close: ActorsHandle['close'] = async (closeOptions = {}) => {
    const timeoutMs = checkFrom('timeoutMs', closeOptions.timeoutMs ?? CLOSE_MS, 0);
    stopping.abort();
    await system.close(timeoutMs);
    for (const hook of hooks) hook[Symbol.dispose]();
  };
  const hooks = [
    context.shutdown.join({ drain: () => system.drain(), handOver: close }),
    context.shutdown.onInterrupt(() => close({ timeoutMs: INTERRUPT_MS })),
  ];
  const stubs = entries.map(([name, type]) => [
    name,
    (id: string, call?: ActorCallOptions) => system.stubs.create(type, id, call),
  ]);
  return checked({ ...Object.fromEntries(stubs), close, [Symbol.asyncDispose]: () => close() }, HANDLE);
}

function entriesOf(types: unknown): [name: string, type: ActorType][] {
  if (
    typeof types !== 'object' ||
    types === null ||
    Object.keys(types).length === 0 ||
    typeof Object(types).state === 'function'
  )
    throw invalid(`startActors needs an object of actor types, such as { cart }, not ${shown(types)}`);
  const entries = Object.entries(types).map(([name, type]): [string, ActorType] => [name, checkType(name, type)]);
  for (const [name, type] of entries) {
    if (name === 'close' || name === 'then')
      throw invalid(`an actor type cannot be passed as ${name}: use another property name`);
    if (entries.some(([, other]) => other.name === type.name && other !== type))
      throw invalid(`two actor types are named ${type.name}`);
  }
  return entries;
}
