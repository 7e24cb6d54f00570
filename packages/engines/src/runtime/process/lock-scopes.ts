/** Tracks the locks that the calling code runs under, so that acquiring one again is refused instead of deadlocking. */
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { Context } from '../context.ts';
import { awaitUnderLock } from '../handlers/outcome.ts';

/** What a scope needs to know about the handle of an acquired lock. */
interface ScopedLock extends AsyncDisposable {
  readonly name: string;
  readonly isHeld: boolean;
  readonly isReleased: boolean;
}

interface Scope {
  readonly context?: Context<unknown>;
  held?: ScopedLock | undefined;
  outer: Scope | undefined;
}

/**
 * Undefined in runtimes without this module, such as browsers, where nesting goes undetected. A static import would
 * fail there.
 */
const scopes: AsyncLocalStorage<Scope | undefined> | undefined = (() => {
  const module = globalThis.process?.getBuiltinModule?.('node:async_hooks');
  return module && new module.AsyncLocalStorage<Scope | undefined>();
})();

/** Runs `fn` in the scope of `held`. */
export async function runWithin<Held extends ScopedLock, T>(
  context: Context<unknown>,
  held: Held,
  fn: (held: Held) => T | Promise<T>,
): Promise<T> {
  if (scopes === undefined) return fn(held);
  const scope = { context, held, outer: scopes.getStore() };
  dropReleased(scope);
  return scopes.run(scope, () => fn(held));
}

/**
 * Unlinks released locks. Work that schedules its own next round would otherwise retain all earlier rounds, through
 * `outer` and through each handle's promises.
 */
function dropReleased(innermost: Scope): void {
  for (let scope: Scope | undefined = innermost; scope !== undefined; scope = scope.outer)
    while (scope.outer !== undefined && isOver(scope.outer)) {
      scope.outer.held = undefined;
      scope.outer = scope.outer.outer;
    }
}

const isOver = ({ context, held }: Scope): boolean => context !== undefined && held?.isReleased !== false;

/** Runs `fn` in the scope of `held`, and then releases it. */
export async function runAndRelease<Held extends ScopedLock, T>(
  context: Context<unknown>,
  held: Held,
  fn: (held: Held) => T | Promise<T>,
): Promise<T> {
  try {
    const result = awaitUnderLock(await runWithin(context, held, fn));
    return result instanceof Promise ? await result : result;
  } finally {
    await held[Symbol.asyncDispose]();
  }
}

/** Runs `fn` outside all scopes. */
export function outsideAll<T>(fn: () => T): T {
  return scopes?.getStore() === undefined ? fn() : scopes.run(undefined, fn);
}

/**
 * Runs `fn` in the current scopes. Work that it leaves running loses them when `fn` settles, because the caller does
 * not wait for that work.
 */
export function whileAwaited<T>(fn: () => Promise<T>): Promise<T> {
  const outer = scopes?.getStore();
  if (outer === undefined) return fn();
  const scope: Scope = { outer };
  return scopes!.run(scope, fn).finally(() => {
    scope.outer = undefined;
  });
}

/** Returns every handle in scope, on any coordinator, including lost ones. */
export function allInScope(): readonly object[] {
  const found: object[] = [];
  for (let scope = scopes?.getStore(); scope !== undefined; scope = scope.outer)
    if (scope.held !== undefined) found.push(scope.held);
  return found;
}

/**
 * Returns the matching locks in scope that are still held, innermost first. Returns none after `close()`, so that
 * callers get a `closed` error instead.
 */
export function heldInScope<Held extends ScopedLock>(
  context: Context<unknown>,
  matches: (name: string) => boolean,
): Held[] {
  const found: Held[] = [];
  for (let scope = scopes?.getStore(); scope !== undefined; scope = scope.outer) {
    const { held } = scope;
    if (held === undefined || scope.context !== context) continue;
    if (matches(held.name) && held.isHeld && !context.shutdown.closing.aborted) found.push(held as Held);
  }
  return found;
}
