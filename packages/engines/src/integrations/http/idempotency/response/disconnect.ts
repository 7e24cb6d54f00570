/**
 * A handler that knows that its client has left may stop early, and end its response normally. That looks like a
 * complete response, so this tracks whether the handler can know about the disconnect.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';

/** The events and properties through which the request, the response and the socket reveal a disconnect. */
const EVENTS = ['close', 'aborted'];
const PROPERTIES = ['aborted', 'closed', 'destroyed', 'readable', 'writable'];
/** Methods of the response in which Node.js itself reads those properties. */
const CHECKING_METHODS = ['flushHeaders', 'setTimeout', 'writeEarlyHints'];

/** The `on-finished` package installs one listener, and keeps its users' callbacks here. */
const onFinishedListeners = (response: object): readonly unknown[] => Object(response).__onFinished?.queue ?? [];

/** Calls `note` whenever a property is read. Does nothing if the object lacks the property. */
export function observeReads(object: object, name: string, note: () => void): void {
  let owner: object | null = object;
  while (owner !== null && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
  const descriptor = owner && Object.getOwnPropertyDescriptor(owner, name);
  if (descriptor === null || descriptor === undefined) return;
  Reflect.defineProperty(object, name, {
    configurable: true,
    enumerable: descriptor.enumerable === true,
    get() {
      note();
      return descriptor.get === undefined ? descriptor.value : descriptor.get.call(object);
    },
    set(value: unknown) {
      if (descriptor.set === undefined) descriptor.value = value;
      else descriptor.set.call(object, value);
    },
  });
}

/** Create this before the handler starts. */
export class DisconnectAwareness {
  readonly #emitters: readonly EventEmitter[];
  readonly #earlierListeners: readonly unknown[];
  readonly #onFinishedListeners: readonly unknown[];
  #isWatched = false;
  #mayKnow = false;
  #hasDisconnected = false;
  #isUnobserved = false;

  /**
   * @param request In HTTP/2 its `stream` is watched, because many requests share the socket.
   * @param wrapper The framework's own request object.
   */
  constructor(
    request: IncomingMessage & { readonly stream?: EventEmitter },
    response: ServerResponse,
    wrapper?: object,
  ) {
    const connection = request.httpVersionMajor > 1 ? request.stream : request.socket;
    // Serverless adapters create a fake socket without events.
    this.#emitters = [request, response, ...(typeof connection?.listeners === 'function' ? [connection] : [])];
    // These events precede the response's `close`, by which time the listeners added with `once` are gone.
    request.prependOnceListener('aborted', () => this.#noteListeners(request.listeners('error')));
    const note = (): void => this.#noteListeners();
    // Of pipelined requests, only the first has the socket.
    const early = request.httpVersionMajor > 1 ? EVENTS : response.socket ? ['error'] : [];
    for (const event of early) {
      this.#emitters[2]?.prependOnceListener(event, note);
      response.once('finish', () => this.#emitters[2]?.off(event, note));
    }
    for (const each of [request, wrapper ?? {}]) observeReads(each, 'signal', () => this.watch());
    this.#onFinishedListeners = onFinishedListeners(response);
    this.#earlierListeners = [...this.#listeners(), ...request.listeners('error')];
  }

  /** Call this when the client has left, before the handler's listeners run. */
  disconnected(): void {
    this.#hasDisconnected = true;
    this.#noteListeners();
    const note = (): void => {
      this.#mayKnow ||= !this.#isUnobserved;
    };
    for (const emitter of this.#emitters) for (const name of PROPERTIES) observeReads(emitter, name, note);
    const response = this.#emitters[1]!;
    for (const name of CHECKING_METHODS) {
      const method: unknown = Reflect.get(response, name);
      if (typeof method === 'function')
        Reflect.set(response, name, (...given: unknown[]) => this.unobserved(() => method.apply(response, given)));
    }
  }

  /**
   * Whether the handler has listened for the disconnect, taken the request's signal, or checked since. A check cannot
   * be observed before `close`, so a closed connection counts as known until then.
   */
  get mayKnow(): boolean {
    return this.#mayKnow || (this.#hasDisconnected ? this.#isWatched : this.#isConnectionClosed);
  }

  /** Notes that the handler has something that would report a disconnect. */
  watch(): void {
    this.#isWatched = true;
  }

  /** Calls code that is not the handler's, whose checks do not count. */
  unobserved<T>(call: () => T): T {
    const before = this.#isUnobserved;
    this.#isUnobserved = true;
    try {
      return call();
    } finally {
      this.#isUnobserved = before;
    }
  }

  get #isConnectionClosed(): boolean {
    const { destroyed, writable } = Object(this.#emitters[2]);
    return destroyed === true || writable === false;
  }

  #noteListeners(further: readonly unknown[] = []): void {
    this.#mayKnow ||= [...this.#listeners(), ...further].some((listener) => !this.#earlierListeners.includes(listener));
  }

  #listeners(): unknown[] {
    return [
      ...this.#emitters.flatMap((emitter) => EVENTS.flatMap((event) => emitter.listeners(event))),
      ...this.#onFinishedListeners,
    ];
  }
}
