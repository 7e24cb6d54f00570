/**
 * Wraps `Promise.race`, `Promise.any` and `Promise.all`, to see which promises workflow code passes to them. There is
 * no other way to learn that an async function has lost a race, or was left when `Promise.all` rejected. The wrappers
 * exist only during turns, and pass the same promises on to the built-in functions.
 */
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { WorkflowReplay } from '@quorate/patterns/workflow';

/** Returns the kernel's tracker of a function's races, or undefined between the function's turns. */
type Races = () => WorkflowReplay['races'] | undefined;

const NAMES = ['race', 'any', 'all'] as const;

/**
 * Identifies the workflow function whose code is running. A plain variable would not do, because the promise callbacks
 * of different runs interleave. Undefined in a browser, which has no `AsyncLocalStorage`.
 */
let context: AsyncLocalStorage<Races | undefined> | undefined;

let wrapped: readonly { name: (typeof NAMES)[number]; original: unknown; wrapper: unknown }[] = [];
let wereWritable = true;

const isWritable = (name: string): boolean => Object.getOwnPropertyDescriptor(Promise, name)?.writable === true;

export const currentRaces: Races = () => context?.getStore()?.();

/** Whether the present async context is that of a workflow function, and not of one of its steps. */
export const isWorkflowCode = (): boolean => context?.getStore() !== undefined;

/** Calls `run` in the async context of the workflow function that `races` belongs to. */
export function withRaces<T>(races: Races, run: () => T): T {
  const hooks = context === undefined ? globalThis.process?.getBuiltinModule?.('node:async_hooks') : undefined;
  context ??= hooks && new hooks.AsyncLocalStorage();
  return context === undefined ? run() : context.run(races, run);
}

/**
 * Calls `run`, which does not count as workflow code. This changes the present async context, so the caller must have
 * entered a copy of it, as `inThisAsyncContext` does.
 */
export function leavingWorkflowCode(run: () => void): void {
  context?.enterWith(undefined);
  run();
}

/** False if `Promise` is frozen. Overlapping turns share their wrappers, and therefore one check. */
export const canWrapRaces = (): boolean => (wrapped.length > 0 ? wereWritable : NAMES.every(isWritable));

/**
 * Wraps the combinators. When workflow code calls one of them, each element of its argument is first passed through
 * `follow`. Returns a function that removes the wrappers.
 */
export function wrapRaces(follow: (member: unknown, isRace: boolean) => unknown): () => void {
  function* followAll(members: Iterable<unknown>, isRace: boolean): Iterable<unknown> {
    for (const member of members) yield follow(member, isRace);
  }
  wereWritable = NAMES.every(isWritable);
  wrapped = NAMES.map((name) => {
    const apply = (original: typeof Promise.race, self: unknown, [members]: [Iterable<unknown>]): unknown =>
      Reflect.apply(original, self, [currentRaces() === undefined ? members : followAll(members, name !== 'all')]);
    return { name, original: Promise[name], wrapper: new Proxy(Promise[name], { apply }) };
  });
  setWrappers(true);
  return () => {
    setWrappers(false);
    wrapped = [];
  };
}

/** Installs or removes the wrappers of the present turns. It leaves a function that other code has installed. */
export function setWrappers(areInstalled: boolean): void {
  for (const { name, original, wrapper } of wrapped)
    if (Promise[name] === (areInstalled ? original : wrapper))
      Reflect.set(Promise, name, areInstalled ? wrapper : original);
}
