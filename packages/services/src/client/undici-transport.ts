/**
 * Connects the runtime's `fetch` to instances. Each attempt passes a dispatcher that redirects the connection and
 * delegates to undici. `response.url`, the `Host` header and redirects therefore keep the service's name, and no copy
 * of undici is needed.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { EngineError } from '@quorate/engines';
import { fieldOf } from '@quorate/patterns/base';
import type { Route } from '../balancer/balancer.ts';
import { serviceOfHost } from '../registry/service-name.ts';
import { CONNECT_TIMEOUT_MS, type Dialer } from './dialer.ts';

interface DispatchOptions {
  readonly origin: string;
  readonly headers?: Record<string, string> | readonly string[];
}

export interface Dispatcher {
  dispatch(options: DispatchOptions, handler: object): boolean;
}

type Connect = (to: { hostname: string; port: string }, done: (error: unknown, socket?: Socket) => void) => void;
type UndiciAgent = Dispatcher & { close(): Promise<void> };

/** Where undici keeps its global dispatcher. The second is for handlers of the newer shape. */
const DISPATCHER_V1 = Symbol.for('undici.globalDispatcher.1');
const DISPATCHER_V2 = Symbol.for('undici.globalDispatcher.2');

/** Whether the runtime's `fetch` is undici. That of Deno is not. */
export const hasUndici = (): boolean => DISPATCHER_V1 in globalThis;

function globalDispatcher(handler: object): Dispatcher {
  const globals = globalThis as unknown as Record<symbol, Dispatcher | undefined>;
  return ('onHeaders' in handler ? undefined : globals[DISPATCHER_V2]) ?? globals[DISPATCHER_V1]!;
}

/** Node.js does not export undici's `Agent`. The global dispatcher is one, or wraps one. */
function agentClassOf(dispatcher: object): new (options: { connect: Connect }) => UndiciAgent {
  const parts = Reflect.ownKeys(dispatcher).map((key): unknown => Reflect.get(dispatcher, key));
  const agent = [dispatcher, ...parts].find((each) => Object(each).constructor?.name === 'Agent');
  if (agent !== undefined) return Object(agent).constructor;
  throw new EngineError('unsupported', 'mesh.fetch() cannot use TLS with this global dispatcher: use mesh.agent()');
}

/** What the `fetch` calls of one mesh share: the connections with TLS, and what is known about errors. */
export class UndiciTransport {
  readonly dialer: Dialer;
  /** By service, because a connection proves the identity of only one. */
  readonly #secureAgents = new Map<string, UndiciAgent>();
  /** undici's errors do not say how far a request got. Its diagnostics channels do. */
  readonly #onReusedSockets = new WeakMap<object, { readonly socket: Socket; readonly bytesRead: number }>();
  readonly #causes = new WeakMap<object, 'not-connected' | 'was-idle'>();
  #isSubscribed = false;

  constructor(dialer: Dialer) {
    this.dialer = dialer;
  }

  /** Returns the dispatcher for one attempt. `next` is the caller's own. */
  dispatcherFor(route: Route, next: Dispatcher | undefined): InstanceDispatcher {
    if (!this.#isSubscribed) this.#listen(true);
    const secure = this.dialer.isSecure ? (handler: object) => this.#secureAgent(route.service, handler) : undefined;
    return new InstanceDispatcher(route, next, secure);
  }

  /** Whether the error ended a reused connection before the first byte of the response. */
  wasIdle(error: unknown): boolean {
    return this.#causes.get(Object(error)) === 'was-idle';
  }

  isConnectError(error: unknown): boolean {
    if (this.#causes.get(Object(error)) === 'not-connected') return true;
    // A host name with several addresses fails with one error for each.
    const errors = fieldOf(error, 'errors');
    if (Array.isArray(errors)) return errors.length > 0 && errors.every((each) => this.isConnectError(each));
    const call = fieldOf(error, 'syscall');
    return call === 'connect' || call === 'getaddrinfo' || fieldOf(error, 'code') === 'UND_ERR_CONNECT_TIMEOUT';
  }

  close(): void {
    this.#listen(false);
    for (const agent of this.#secureAgents.values()) agent.close().catch(() => {});
    this.#secureAgents.clear();
  }

  #listen(isSubscribed: boolean): void {
    const change = isSubscribed ? subscribe : unsubscribe;
    this.#isSubscribed = isSubscribed;
    change('undici:client:sendHeaders', this.#onSend);
    change('undici:request:error', this.#onError);
  }

  readonly #onSend = (message: unknown): void => {
    const { request, socket } = message as { request: object; socket: Socket };
    if (socket.bytesRead > 0) this.#onReusedSockets.set(request, { socket, bytesRead: socket.bytesRead });
  };

  readonly #onError = (message: unknown): void => {
    const { request, error } = message as { request: object; error: unknown };
    const sent = this.#onReusedSockets.get(request);
    if (sent !== undefined && sent.socket.bytesRead === sent.bytesRead) this.#causes.set(Object(error), 'was-idle');
  };

  #secureAgent(service: string, handler: object): Dispatcher {
    const known = this.#secureAgents.get(service);
    if (known !== undefined) return known;
    const connect: Connect = ({ hostname, port }, done) => {
      const instance = { address: hostname.replace(/^\[(.*)\]$/, '$1'), port: Number(port || 80) };
      this.dialer.connect({ service, instance }, CONNECT_TIMEOUT_MS).then(
        (socket) => done(null, socket),
        (error: object) => {
          this.#causes.set(error, 'not-connected');
          done(error);
        },
      );
    };
    const agent = new (agentClassOf(globalDispatcher(handler)))({ connect });
    this.#secureAgents.set(service, agent);
    return agent;
  }
}

/** Sends the requests of one `fetch` call for the service to one instance. Redirects to other hosts pass unchanged. */
export class InstanceDispatcher implements Dispatcher {
  /** More than one means that a response, such as a redirect, has arrived. */
  requests = 0;
  /** Whether a redirect has led away from the service. */
  hasLeft = false;
  readonly #service: string;
  readonly #authority: string;
  readonly #next: Dispatcher | undefined;
  readonly #secure: ((handler: object) => Dispatcher) | undefined;

  constructor(route: Route, next: Dispatcher | undefined, secure: ((handler: object) => Dispatcher) | undefined) {
    this.#service = route.service;
    this.#authority = route.authority;
    this.#next = next;
    this.#secure = secure;
  }

  dispatch(options: DispatchOptions, handler: object): boolean {
    const { protocol, host, hostname } = new URL(options.origin);
    // Servers commonly redirect to their own port or address. The first request is for the service by definition.
    this.hasLeft = this.requests++ > 0 && serviceOfHost(hostname) !== this.#service && host !== this.#authority;
    const next = this.#next ?? globalDispatcher(handler);
    if (this.hasLeft) return next.dispatch(options, handler);
    const headers = Array.isArray(options.headers) ? [...options.headers, 'host', host] : { ...options.headers, host };
    const origin = `${this.#secure === undefined ? protocol : 'http:'}//${this.#authority}`;
    return (this.#secure?.(handler) ?? next).dispatch({ ...options, origin, headers }, handler);
  }
}
