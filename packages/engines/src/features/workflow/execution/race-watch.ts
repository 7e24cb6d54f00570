/**
 * Sees the members that workflow code passes to `Promise.race` and `Promise.any`. Nothing else shows that an async
 * function has lost. The wrappers exist only while a turn lasts, and pass the same members to the built-in function.
 */
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { WorkflowReplay } from '@quorate/patterns/workflow';

/** Returns where a function's races are reported, or undefined between its turns. */
type Races = () => WorkflowReplay['races'] | undefined;

const NAMES = ['race', 'any'] as const;

/** The turns of different runs overlap, so only the async context tells whose code is running. A browser has none. */
let context: AsyncLocalStorage<Races | undefined> | undefined;

export const currentRaces: Races = () => context?.getStore()?.();

/** Calls `run` as the code of a function, or with undefined as other code. */
export function withRaces<T>(races: Races | undefined, run: () => T): T {
  const hooks = context === undefined ? globalThis.process?.getBuiltinModule?.('node:async_hooks') : undefined;
  context ??= hooks && new hooks.AsyncLocalStorage();
  return context === undefined ? run() : context.run(races, run);
}

export const canWrapRaces = (): boolean =>
  NAMES.every((name) => Object.getOwnPropertyDescriptor(Promise, name)?.writable === true);

/** Passes each member through `follow`, until the returned function is called. */
export function wrapRaces(follow: (member: unknown) => unknown): () => void {
  function* followAll(members: Iterable<unknown>): Iterable<unknown> {
    for (const member of members) yield follow(member);
  }
  const apply = (original: typeof Promise.race, self: unknown, [members]: [Iterable<unknown>]): unknown =>
    Reflect.apply(original, self, [currentRaces() === undefined ? members : followAll(members)]);
  const wrapped = NAMES.map((name) => ({
    name,
    original: Promise[name],
    wrapper: new Proxy(Promise[name], { apply }),
  }));
  for (const { name, wrapper } of wrapped) Reflect.set(Promise, name, wrapper);
  return () => {
    for (const { name, original, wrapper } of wrapped)
      if (Promise[name] === wrapper) Reflect.set(Promise, name, original);
  };
}
