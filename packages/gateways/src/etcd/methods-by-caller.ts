import { type Caller, type Core, CoreError, type CoreUsers, type Principal } from '@quorate/cluster/core';
import type { CallContext, Method } from './grpc/method.ts';

type Methods = ReadonlyMap<string, Method>;

/** Callers whose methods are kept at hand. */
const CALLERS_MAX = 1000;

/**
 * The same methods for every caller, each on the core as that caller may use it. While names do not count, all calls go to those for nobody in particular,
 * which ask no more of a request than whether that is still so. But a member that is catching up may hear that they count before it answers: so who has shown a
 * certificate is known by it all along.
 */
export class MethodsByCaller {
  readonly #make: (core: Core) => Methods;
  readonly #users: CoreUsers | undefined;
  readonly #forNobody: Methods;
  readonly #byCaller: Map<string, Methods> = new Map();

  constructor(core: Core, make: (core: Core) => Methods) {
    this.#make = make;
    this.#users = core.users;
    this.#forNobody = make(core.users?.as(undefined) ?? core);
  }

  get all(): Methods {
    if (this.#users === undefined) return this.#forNobody;
    return new Map(Array.from(this.#forNobody, ([path, method]) => [path, this.#checked(path, method)]));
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
    const who = whoCalls(this.#users!, context);
    if (who === undefined) return this.#forNobody;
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

/** Whose token is good for nothing. As a user of before, so that he hears it where etcd says it: not of calls that need no name, and after what is wrong with the request itself. */
const STRANGER: Caller = { name: 'stranger', generation: -1 };

/** A token goes before a certificate. */
export function whoCalls(users: CoreUsers, context: CallContext): Principal {
  const token = context.metadata('token') ?? context.metadata('authorization');
  if (token === undefined) return context.caller?.certificate;
  try {
    return users.callerOf(token);
  } catch (error) {
    if (error instanceof CoreError && error.code === 'invalid-token') return STRANGER;
    throw error;
  }
}
