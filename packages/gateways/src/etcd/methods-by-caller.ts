import { type Caller, type Core, CoreError, type CoreUsers, type Principal } from '@quorate/cluster/core';
import type { CallContext, Method } from './grpc/method.ts';

type Methods = ReadonlyMap<string, Method>;

/** The maximum number of callers whose method tables are cached. */
const CALLERS_MAX = 1000;

/**
 * Dispatches each call to methods that are bound to the caller's permissions.
 *
 * While authentication is disabled, calls use the anonymous methods, which only check that it is still disabled. A
 * member that is catching up may learn during a call that authentication is enabled. Callers are therefore also
 * identified while the member is behind, and whenever they present a certificate.
 */
export class MethodsByCaller {
  readonly #make: (core: Core) => Methods;
  readonly #users: CoreUsers | undefined;
  readonly #anonymous: Methods;
  readonly #byCaller: Map<string, Methods> = new Map();

  constructor(core: Core, make: (core: Core) => Methods) {
    this.#make = make;
    this.#users = core.users;
    this.#anonymous = make(core.users?.as(undefined) ?? core);
  }

  get all(): Methods {
    if (this.#users === undefined) return this.#anonymous;
    return new Map(Array.from(this.#anonymous, ([path, method]) => [path, this.#checked(path, method)]));
  }

  #checked(path: string, method: Method): Method {
    const users = this.#users!;
    const of = (context: CallContext): Method =>
      users.enabled || users.isBehind === true || context.caller?.certificate !== undefined
        ? this.#methodsFor(context).get(path)!
        : method;
    if (method.kind === 'unary') {
      return {
        ...method,
        handle: (request, context) => (of(context) as typeof method).handle(request, context),
      };
    }
    return { ...method, open: (stream) => (of(stream.context) as typeof method).open(stream) };
  }

  #methodsFor(context: CallContext): Methods {
    const who = identifyCaller(this.#users!, context);
    if (who === undefined) return this.#anonymous;
    const key = typeof who === 'string' ? who : `${who.generation} ${who.name}`;
    let methods = this.#byCaller.get(key);
    if (methods === undefined) {
      const [oldest] = this.#byCaller.keys();
      if (this.#byCaller.size >= CALLERS_MAX && oldest !== undefined) this.#byCaller.delete(oldest);
      methods = this.#make(this.#users!.as(who));
      this.#byCaller.set(key, methods);
    }
    return methods;
  }
}

/**
 * Stands in for a caller with an invalid token. It looks like a deleted user, so the error arises where it does in
 * etcd: after request validation, and only for calls that require authentication.
 */
const INVALID_TOKEN_CALLER: Caller = { name: 'stranger', generation: -1 };

/** Identifies the caller of a request. A token takes precedence over a client certificate. */
export function identifyCaller(users: CoreUsers, context: CallContext): Principal {
  const token = context.metadata('token') ?? context.metadata('authorization');
  if (token === undefined) return context.caller?.certificate;
  try {
    return users.callerOf(token);
  } catch (error) {
    if (error instanceof CoreError && error.code === 'invalid-token') return INVALID_TOKEN_CALLER;
    throw error;
  }
}
