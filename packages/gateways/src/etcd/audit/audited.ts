import { type Audit, type AuditEntry, type Core, isAuthError } from '@quorate/cluster/core';
import type { CallContext, Method, Methods, StreamMethod, UnaryMethod } from '../grpc/method.ts';
import { GrpcError } from '../grpc/status.ts';
import { identifyCaller } from '../methods-by-caller.ts';
import { AuditedStream } from './audited-stream.ts';
import { type Change, changeOf, readOf } from './changes.ts';

/** Wraps the methods so that changes and authorisation failures are audited. Returns them unchanged without `audit`. */
export function audited(methods: Methods, core: Core, audit: Audit | undefined, protocol?: 'page'): Methods {
  if (audit === undefined) return methods;
  const record = (change: Change, context: CallContext, outcome: Pick<AuditEntry, 'revision' | 'error'>): void => {
    audit({
      protocol: protocol ?? context.protocol ?? 'etcd',
      address: context.caller?.address ?? '',
      user: callerName(core, context),
      ...change,
      ...outcome,
    });
  };
  return new Map(Array.from(methods, ([path, method]) => [path, auditedMethod(path, method, record)]));
}

type Record = (change: Change, context: CallContext, outcome: Pick<AuditEntry, 'revision' | 'error'>) => void;

function auditedMethod(path: string, method: Method, record: Record): Method {
  return method.kind === 'unary' ? auditedUnaryMethod(path, method, record) : auditedStreamMethod(path, method, record);
}

function auditedStreamMethod<Q, A>(path: string, method: StreamMethod<Q, A>, record: Record): StreamMethod<Q, A> {
  return {
    ...method,
    open(stream) {
      const { context } = stream;
      const wrapper = new AuditedStream(stream, (request, error) => {
        if (!isDenial(error)) return;
        record(changeOf(path, request) ?? readOf(path, request), context, { error: (error as Error).message });
      });
      const listener = wrapper.opened(() => method.open(wrapper));
      return {
        message(request) {
          wrapper.lastRequest = request;
          listener.message(request);
          // Records snapshot downloads when they start, because only the client knows whether one completes.
          const change = wrapper.hasFailed ? undefined : changeOf(path, request);
          if (change !== undefined) record(change, context, {});
        },
        ended: () => listener.ended(),
        closed: () => listener.closed(),
        drained: () => listener.drained(),
      };
    },
  };
}

function auditedUnaryMethod<Q, A>(path: string, method: UnaryMethod<Q, A>, record: Record): UnaryMethod<Q, A> {
  return {
    ...method,
    async handle(request, context) {
      // Describe the request first: it may refer to a buffer that is reused while the handler runs.
      const change = changeOf(path, request);
      const read = change === undefined ? readOf(path, request) : undefined;
      try {
        const answer = await method.handle(request, context);
        if (change !== undefined) record(change, context, { revision: revisionOf(answer) });
        return answer;
      } catch (error) {
        if (change !== undefined || isDenial(error)) {
          record(change ?? read!, context, { error: (error as Error).message });
        }
        throw error;
      }
    },
  };
}

/** Whether this is an authentication or permission error. Some services wrap those in a `GrpcError`. */
function isDenial(error: unknown): boolean {
  return isAuthError(error instanceof GrpcError ? error.cause : error);
}

function revisionOf(answer: unknown): number | undefined {
  return (answer as { readonly header?: { readonly revision: number } | undefined }).header?.revision;
}

/** Returns the caller's user name, or undefined if authentication is disabled or the token cannot be verified. */
function callerName({ users }: Core, context: CallContext): string | undefined {
  if (users?.enabled !== true) return undefined;
  try {
    const who = identifyCaller(users, context);
    return typeof who === 'string' ? who : who?.name;
  } catch {
    return undefined;
  }
}
