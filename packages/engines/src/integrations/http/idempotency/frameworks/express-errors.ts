/**
 * Observes the errors that Express handlers throw or pass to `next`.
 *
 * Express shows an error only to middleware that is mounted after the handler, and offers no hook. So this wraps the
 * method with which its router calls handlers, as tracing libraries do. The wrapper passes every call on unchanged,
 * and observes only the requests that have a listener.
 */
import type { IncomingMessage } from 'node:http';
import { lacksField } from '../../../../backends/support/drivers/driver-versions.ts';

/** Registered symbols, so that several copies of this package share one wrapper. */
const LISTENERS: unique symbol = Symbol.for('quorate.express.errorListeners');
const IS_WRAPPED = Symbol.for('quorate.express.isWrapped');

type Listener = (error: unknown) => void;
type Request = IncomingMessage & { [LISTENERS]?: Listener[]; readonly app?: unknown };
type HandleRequest = (this: unknown, request: Request, response: unknown, next: Listener) => unknown;

/** Does nothing outside Express 4 and 5. */
export function onExpressError(request: Request, listener: Listener): void {
  const app = Object(request.app);
  // Express 4 has `_router`, and throws when `router` is read.
  const layer: unknown = ('lazyrouter' in app ? app._router : app.router)?.stack?.[0];
  if (typeof layer !== 'object' || layer === null) return;
  wrap(Object.getPrototypeOf(layer));
  request[LISTENERS] = [...(request[LISTENERS] ?? []), listener];
}

function wrap(prototype: Record<PropertyKey, unknown>): void {
  const name = ['handleRequest', 'handle_request'].find((each) => typeof prototype[each] === 'function');
  if (name === undefined) throw lacksField('Express', 'Layer.handleRequest', 'see the errors of handlers');
  if (prototype[IS_WRAPPED] === true) return;
  const original = prototype[name] as HandleRequest;
  const wrapper: HandleRequest = function (request, response, next) {
    const listeners = request[LISTENERS];
    if (listeners === undefined) return original.call(this, request, response, next);
    return original.call(this, request, response, (error) => {
      // These two strings skip the rest of a route or a router.
      if (error && error !== 'route' && error !== 'router') for (const listener of listeners) listener(error);
      return next(error);
    });
  };
  Object.assign(prototype, { [name]: wrapper, [IS_WRAPPED]: true });
}
