/** What code runs within: whoever takes that again would wait for itself, for ever. */
import type { AsyncLocalStorage } from 'node:async_hooks';
import type { Context } from '../../runtime/context.ts';
import { checkLockResult } from '../../runtime/validation/results.ts';
import type { LockHandle } from './lock-handle.ts';

interface Scope {
  readonly context?: Context<unknown>;
  held?: LockHandle<never> | undefined;
  outer: Scope | undefined;
}

/** Undefined where there is no such module, as in a browser: there nobody is warned. An import would keep everything from being loaded. */
const scopes: AsyncLocalStorage<Scope | undefined> | undefined = (() => {
  const module = globalThis.process?.getBuiltinModule?.('node:async_hooks');
  return module && new module.AsyncLocalStorage<Scope | undefined>();
})();

/** Runs `fn` within `held`, and gives what that gives. */
export async function runWithin<Tx, T>(
  context: Context<unknown>,
  held: LockHandle<Tx>,
  fn: (held: LockHandle<Tx>) => T | Promise<T>,
): Promise<T> {
  if (scopes === undefined) return fn(held);
  const scope = { context, held: held as unknown as LockHandle<never>, outer: scopes.getStore() };
  dropReleased(scope);
  return scopes.run(scope, () => fn(held));
}

/** Work that plans its own next round would keep all rounds before it: by `outer`, and by each hold, whose promises know the scope that they were made in. */
function dropReleased(innermost: Scope): void {
  for (let scope: Scope | undefined = innermost; scope !== undefined; scope = scope.outer)
    while (scope.outer !== undefined && isOver(scope.outer)) {
      scope.outer.held = undefined;
      scope.outer = scope.outer.outer;
    }
}

const isOver = ({ context, held }: Scope): boolean => context !== undefined && held?.isReleased !== false;

/** The same, and then gives it back. */
export async function runAndRelease<Tx, T>(
  context: Context<unknown>,
  held: LockHandle<Tx>,
  fn: (held: LockHandle<Tx>) => T | Promise<T>,
): Promise<T> {
  try {
    return checkLockResult(await runWithin(context, held, fn));
  } finally {
    await held[Symbol.asyncDispose]();
  }
}

/** Runs `fn` as code that is within nothing. */
export function outsideAll<T>(fn: () => T): T {
  return scopes?.getStore() === undefined ? fn() : scopes.run(undefined, fn);
}

/** What `fn` leaves running is within nothing once it has ended, since its caller does not wait for that. */
export function whileAwaited<T>(fn: () => Promise<T>): Promise<T> {
  const outer = scopes?.getStore();
  if (outer === undefined) return fn();
  const scope: Scope = { outer };
  return scopes!.run(scope, fn).finally(() => {
    scope.outer = undefined;
  });
}

/** All that this code runs within, on whichever engine, whether or not it is lost by now. */
export function allInScope(): readonly object[] {
  const found: object[] = [];
  for (let scope = scopes?.getStore(); scope !== undefined; scope = scope.outer)
    if (scope.held !== undefined) found.push(scope.held);
  return found;
}

/** What this code runs within and still has, the innermost first, of those that are called so. Nothing after `close`, of which everybody is to be told. */
export function heldInScope<Tx>(context: Context<unknown>, isMeant: (name: string) => boolean): LockHandle<Tx>[] {
  const found: LockHandle<Tx>[] = [];
  for (let scope = scopes?.getStore(); scope !== undefined; scope = scope.outer) {
    const { held } = scope;
    if (held === undefined || scope.context !== context) continue;
    if (isMeant(held.name) && held.isHeld && !context.shutdown.closing.aborted)
      found.push(held as unknown as LockHandle<Tx>);
  }
  return found;
}
