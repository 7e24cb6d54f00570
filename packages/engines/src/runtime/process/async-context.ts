/** Leaves the current async context, in which applications keep values such as a tenant or a transaction. */
import type { AsyncResource } from 'node:async_hooks';

// Undefined where the module is missing, as in a browser. A static import would make the whole package fail to load.
const hooks = /* @__PURE__ */ globalThis.process?.getBuiltinModule?.('node:async_hooks');

/** It is destroyed at once, because test runners would report it as an open handle. It still holds the context. */
function capture(): AsyncResource | undefined {
  const resource = hooks && new hooks.AsyncResource('Quorate', { requireManualDestroy: true });
  resource?.emitDestroy();
  return resource;
}

/**
 * Node.js has no call that leaves every context, and this module may be imported during a request. A resource keeps its
 * context under symbols, next to its numeric ids, so one without those properties has none.
 */
function withoutContext(resource: AsyncResource | undefined): AsyncResource | undefined {
  const properties = (resource ?? {}) as Record<symbol, unknown>;
  for (const key of Object.getOwnPropertySymbols(properties))
    if (typeof properties[key] === 'object') properties[key] = undefined;
  return resource;
}

const empty = /* @__PURE__ */ withoutContext(/* @__PURE__ */ capture());

/** Calls `fn` synchronously, without an async context. */
export function withoutAsyncContext<A extends unknown[], T>(fn: (...args: A) => T, ...args: A): T {
  return runIn(empty, fn, args);
}

/** Returns a function that calls `fn` synchronously in the current async context, wherever it is called from. */
export function inThisAsyncContext<A extends unknown[], T>(fn: (...args: A) => T): (...args: A) => T {
  const context = capture();
  return (...args) => runIn(context, fn, args);
}

function runIn<A extends unknown[], T>(context: AsyncResource | undefined, fn: (...args: A) => T, args: A): T {
  if (context === undefined) return fn(...args);
  // Each call gets a copy, so that one that uses `enterWith()` does not change the context of later calls.
  return context.runInAsyncScope(capture)!.runInAsyncScope(fn, undefined, ...args);
}
