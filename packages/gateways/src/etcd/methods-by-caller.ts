import { type Caller, type Core, CoreError, type CoreUsers, type Principal } from '@quorate/cluster/core';
import type { CallContext, Method, ServerStream, StreamListener } from './grpc/method.ts';
import { GrpcError } from './grpc/status.ts';
import { callOptions } from './services/call-support.ts';

type Methods = ReadonlyMap<string, Method>;

/** The maximum number of callers whose method tables are cached. */
const CALLERS_MAX = 1000;

/**
 * Dispatches each call to methods that are bound to the caller's permissions.
 *
 * While authentication is disabled, calls use the anonymous methods, which only check that it is still disabled. A
 * member that is catching up may learn during a call that authentication is enabled. Callers are therefore also
 * identified while the member is behind, and whenever they present a certificate.
 *
 * A token may be newer than this member's state, so it is refused only after the member has caught up.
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
      const handle = (request: unknown, context: CallContext): Promise<unknown> =>
        (of(context) as typeof method).handle(request, context);
      return {
        ...method,
        handle(request, context) {
          if (!isTokenInDoubt(users, context)) return handle(request, context);
          // Try first, because some methods need no token, and work without a leader.
          return (async () => handle(request, context))().catch(async (error: unknown) => {
            if (!isAboutToken(error)) throw error;
            await users.catchUp?.(callOptions(context));
            return handle(request, context);
          });
        },
      };
    }
    return {
      ...method,
      open(stream) {
        const open = (): StreamListener<unknown> => (of(stream.context) as typeof method).open(stream);
        if (!isTokenInDoubt(users, stream.context)) return open();
        const caughtUp = users.catchUp?.(callOptions(stream.context)).catch((error: unknown) => {
          // While authentication is disabled, a token is ignored and the stream works without a leader.
          if (users.enabled || users.isBehind === true) throw error;
        });
        return openAfter(Promise.resolve(caughtUp), stream, open);
      },
    };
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

function tokenOf(context: CallContext): string | undefined {
  return context.metadata('token') ?? context.metadata('authorization');
}

/** Whether the call has a token that this member does not accept in its current state. */
function isTokenInDoubt(users: CoreUsers, context: CallContext): boolean {
  const token = tokenOf(context);
  return token !== undefined && users.accepts?.(token) === false;
}

/** Whether the error may be due to a token that was judged too early. `user-empty` means that it was ignored. */
function isAboutToken(error: unknown): boolean {
  const cause = error instanceof GrpcError ? error.cause : error;
  return cause instanceof CoreError && (cause.code === 'invalid-token' || cause.code === 'user-empty');
}

/** Opens a stream once `ready` has resolved, and replays the client's messages that arrived meanwhile. */
function openAfter(
  ready: Promise<void>,
  stream: ServerStream<unknown>,
  open: () => StreamListener<unknown>,
): StreamListener<unknown> {
  const early: ((listener: StreamListener<unknown>) => void)[] = [];
  let listener: StreamListener<unknown> | undefined;
  let isClosed = false;
  const pass = (event: (listener: StreamListener<unknown>) => void): void => {
    if (listener !== undefined) return event(listener);
    // Flow control bounds the number of waiting messages.
    stream.hold();
    early.push(event);
  };
  const start = (): void => {
    if (isClosed) return;
    stream.release();
    listener = open();
    if (isClosed) listener.closed();
    for (const event of early.splice(0)) if (!isClosed) event(listener);
  };
  ready.then(start).catch((error: unknown) => stream.fail(error));
  return {
    message: (request) => pass((opened) => opened.message(request)),
    ended: () => pass((opened) => opened.ended()),
    drained: () => listener?.drained(),
    closed() {
      isClosed = true;
      listener?.closed();
    },
  };
}

/**
 * Stands in for a caller with an invalid token. It looks like a deleted user, so the error arises where it does in
 * etcd: after request validation, and only for calls that require authentication.
 */
const INVALID_TOKEN_CALLER: Caller = { name: 'stranger', generation: -1 };

/** Identifies the caller of a request. A token takes precedence over a client certificate. */
export function identifyCaller(users: CoreUsers, context: CallContext): Principal {
  const token = tokenOf(context);
  if (token === undefined) return context.caller?.certificate;
  try {
    return users.callerOf(token);
  } catch (error) {
    if (error instanceof CoreError && error.code === 'invalid-token') return INVALID_TOKEN_CALLER;
    throw error;
  }
}
