/**
 * A handler that knows that its client has left may stop early, and end its answer as it ends a whole one. Nothing in the answer tells the two apart, so it is noted
 * whether the handler can know.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';

/** By which request, response and socket tell. */
const EVENTS = ['close', 'aborted'];
const PROPERTIES = ['aborted', 'closed', 'destroyed', 'readable', 'writable'];
/** Methods of the response in which Node.js asks for itself. */
const LOOKING = ['flushHeaders', 'setTimeout', 'writeEarlyHints'];

/** Where the package `on-finished` keeps all who share its one listener. */
const sharersOf = (response: object): readonly unknown[] => Object(response).__onFinished?.queue ?? [];

/** Calls `note` whenever a property is read, if the object has it. */
export function noteReads(object: object, name: string, note: () => void): void {
  let owner: object | null = object;
  while (owner !== null && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
  const was = owner && Object.getOwnPropertyDescriptor(owner, name);
  if (was === null || was === undefined) return;
  Reflect.defineProperty(object, name, {
    configurable: true,
    enumerable: was.enumerable === true,
    get() {
      note();
      return was.get === undefined ? was.value : was.get.call(object);
    },
    set(value: unknown) {
      if (was.set === undefined) was.value = value;
      else was.set.call(object, value);
    },
  });
}

/** What the handler of a request of Node.js knows of its client. To be made before it begins. */
export class Leaving {
  readonly #parties: readonly EventEmitter[];
  readonly #earlier: readonly unknown[];
  readonly #sharers: readonly unknown[];
  #isWatched = false;
  #isKnown = false;
  #hasHappened = false;
  #isOverlooking = false;

  /** `stream`: in HTTP/2 the socket is that of many requests. `wrapper`: the framework's own request. */
  constructor(
    request: IncomingMessage & { readonly stream?: EventEmitter },
    response: ServerResponse,
    wrapper?: object,
  ) {
    const connection = request.httpVersionMajor > 1 ? request.stream : request.socket;
    // Adapters for serverless functions make up a socket, which tells nothing.
    this.#parties = [request, response, ...(typeof connection?.listeners === 'function' ? [connection] : [])];
    // These come before the response's `close`, by when those who listen once are gone.
    request.prependOnceListener('aborted', () => this.#noteListeners(request.listeners('error')));
    const note = (): void => this.#noteListeners();
    // Of requests that are pipelined only the first has the socket.
    const early = request.httpVersionMajor > 1 ? EVENTS : response.socket ? ['error'] : [];
    for (const event of early) {
      this.#parties[2]?.prependOnceListener(event, note);
      response.once('finish', () => this.#parties[2]?.off(event, note));
    }
    for (const each of [request, wrapper ?? {}]) noteReads(each, 'signal', () => this.watch());
    this.#sharers = sharersOf(response);
    this.#earlier = [...this.#listeners(), ...request.listeners('error')];
  }

  /** The client has left. To be called before the handler is told. */
  happen(): void {
    this.#hasHappened = true;
    this.#noteListeners();
    const note = (): void => {
      this.#isKnown ||= !this.#isOverlooking;
    };
    for (const party of this.#parties) for (const name of PROPERTIES) noteReads(party, name, note);
    const response = this.#parties[1]!;
    for (const name of LOOKING) {
      const method: unknown = Reflect.get(response, name);
      if (typeof method === 'function')
        Reflect.set(response, name, (...given: unknown[]) => this.overlooking(() => method.apply(response, given)));
    }
  }

  /** It has listened for it, taken the request's signal, or asked since. Before `close` has come, asking is not seen. */
  get isKnown(): boolean {
    return this.#isKnown || (this.#hasHappened ? this.#isWatched : this.#isCutOff);
  }

  /** It has what would tell it. */
  watch(): void {
    this.#isWatched = true;
  }

  /** For calls of Node.js, which asks for itself. */
  overlooking<T>(call: () => T): T {
    const before = this.#isOverlooking;
    this.#isOverlooking = true;
    try {
      return call();
    } finally {
      this.#isOverlooking = before;
    }
  }

  get #isCutOff(): boolean {
    const { destroyed, writable } = Object(this.#parties[2]);
    return destroyed === true || writable === false;
  }

  #noteListeners(further: readonly unknown[] = []): void {
    this.#isKnown ||= [...this.#listeners(), ...further].some((listener) => !this.#earlier.includes(listener));
  }

  #listeners(): unknown[] {
    return [...this.#parties.flatMap((party) => EVENTS.flatMap((event) => party.listeners(event))), ...this.#sharers];
  }
}
