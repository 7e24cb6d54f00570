/** The addresses of one service that is spoken to over HTTP, such as the members of a cluster. One of them has to answer. Its times are real ones, like those of its sockets. */
import { constants } from 'node:buffer';
import {
  type IncomingHttpHeaders,
  type IncomingMessage,
  Agent as PlainAgent,
  request as plainRequest,
} from 'node:http';
import { request as secureRequest, Agent as TlsAgent } from 'node:https';
import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { EngineError, invalid, messageOf, shownAddress } from '../../runtime/errors/engine-error.ts';
import { AddressBook } from './address-book.ts';
import { certificateFault, parsedOnce } from './certificates.ts';
import { ConnectionQueue } from './connection-queue.ts';

export interface Question {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Asked twice it does no harm: what one address does not answer is asked of the next. */
  readonly isRepeatable?: boolean;
  /** How long the answer may take, if that is less than usual. Such a question, as for a renewal, does not wait behind all others. */
  readonly patienceMs?: number | undefined;
  /** For an answer that comes when there is something to say: it has a connection of its own, and `patienceMs` is all of its time. */
  readonly signal?: AbortSignal;
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

type Timed = Answer & { readonly tookMs: number; readonly peer: string | undefined };

/** A thousand names at once are no reason for a thousand connections. */
const SOCKETS_MAX = 32;
const PATIENCE_MS = 5000;
/** When another address may know better. */
const PATIENCE_AMONG_MANY_MS = 1500;
const SLOW_FOR_MS = 30_000;

/** For questions that wait. As those of Node.js, which may lead to a proxy, where no other question goes, nor its token. */
const KEEPING = { keepAlive: true, timeout: 5000 };
const [plainAgent, tlsAgent] = [new PlainAgent(KEEPING), new TlsAgent(KEEPING)];
const unboundedFor = ({ protocol }: URL): PlainAgent => (protocol === 'https:' ? tlsAgent : plainAgent);

export class Endpoints {
  readonly #service: string;
  readonly #urls: readonly URL[];
  readonly #tls: ConnectionOptions | undefined;
  readonly #agents: { readonly 'http:': PlainAgent; readonly 'https:': TlsAgent };
  readonly #queues = new Map<URL, ConnectionQueue>();
  readonly #book = new AddressBook();
  /** The one that answered last. */
  #at = 0;
  /** Until then each has the time of a single one: an answer has needed it, and no other knew better. */
  #slowUntil = 0;
  /** For each: until then it is not tried for being quicker, since it has failed. */
  readonly #shunnedUntil: number[] = [];

  /** `service`: for messages. `example`: an address as it usually is. */
  constructor(
    service: string,
    endpoints: readonly string[],
    example: string,
    tls?: ConnectionOptions,
    socketsMax: number = SOCKETS_MAX,
  ) {
    this.#service = service;
    this.#tls = tls && parsedOnce(tls);
    const isList = Array.isArray(endpoints) && endpoints.length > 0;
    if (!isList)
      throw invalid(`endpoints must be an array of addresses such as ${example}, not ${shownAddress(endpoints)}`);
    this.#urls = endpoints.map((endpoint) => parsed(endpoint, example));
    for (const url of this.#urls) this.#queues.set(url, new ConnectionQueue(socketsMax));
    const plain = this.#urls.find(({ protocol }) => protocol === 'http:');
    if (tls !== undefined && plain !== undefined) {
      const warning = `${service}: the connection to ${plain.host} does not use TLS, although tls is set: use https://${plain.host}`;
      process.emitWarning(warning, { code: 'QUORATE_WITHOUT_TLS' });
    }
    const nested = this.#urls.find(({ pathname, search }) => !/^\/(v\d+\/?)?$/.test(pathname + search));
    if (nested !== undefined) {
      const warning = `${service}: the path ${nested.pathname}${nested.search && '?…'} is ignored, and requests go to the root of ${nested.host}: use the prefix option to separate applications`;
      process.emitWarning(warning, { code: 'QUORATE_PATH_NOT_USED' });
    }
    const options = { keepAlive: true, maxSockets: socketsMax, lookup: this.#book.lookup };
    this.#agents = { 'http:': new PlainAgent(options), 'https:': new TlsAgent({ ...options, ...tls }) };
  }

  /** `isOwn`: whether an answer is of the service, and not of a proxy that has lost it: then another address may do better. */
  async ask(question: Question, isOwn: (answer: Answer) => boolean = () => true): Promise<Answer> {
    const first = this.#at;
    let answer: Answer | undefined;
    const failures: unknown[] = [];
    for (let i = 0; i < this.#urls.length; i++) {
      const at = (first + i) % this.#urls.length;
      const hasOthers = i < this.#urls.length - 1 && performance.now() >= this.#slowUntil;
      const usual = question.isRepeatable === true && hasOthers ? PATIENCE_AMONG_MANY_MS : PATIENCE_MS;
      try {
        const { tookMs, peer, ...given } = await this.#inTurn(this.#urls[at]!, question, usual);
        answer = given;
        // Alive, but perhaps without the rest of its cluster.
        if (answer.status < 500 && isOwn(answer)) {
          const isSlow =
            tookMs > PATIENCE_AMONG_MANY_MS && question.isRepeatable === true && question.signal === undefined;
          if (isSlow) this.#slowUntil = performance.now() + SLOW_FOR_MS;
          // The next may be quicker by now.
          const next = (at + 1) % this.#urls.length;
          this.#at = isSlow && performance.now() >= (this.#shunnedUntil[next] ?? 0) ? next : at;
          return answer;
        }
        this.#leave(this.#urls[at]!, peer);
        if (question.isRepeatable !== true) break;
      } catch (error) {
        // No fault of that address.
        if (question.signal?.aborted === true) throw error;
        failures.push(error);
        this.#shunnedUntil[at] = performance.now() + SLOW_FOR_MS;
        if (question.isRepeatable !== true && (error as EngineError).outcome !== 'not-applied') break;
      }
    }
    // Another one begins next time.
    if (this.#at === first) this.#at = (first + 1) % this.#urls.length;
    if (answer !== undefined) return answer;
    throw this.#ofAll(failures);
  }

  /** The last; but those that are silent now may have the right certificate. */
  #ofAll(failures: readonly unknown[]): unknown {
    const passing = failures.filter((each) => each instanceof EngineError && each.retryable);
    const failure = (2 * passing.length >= failures.length ? passing : failures).at(-1);
    return failure instanceof EngineError
      ? failure
      : (certificateFault(this.#service, 'the server', failure) ?? failure);
  }

  /** Ends the connections that are idle: a server takes only so many from one address. */
  disconnect(): void {
    for (const socket of this.#idle) socket?.destroy();
  }

  get #idle(): readonly (Socket | undefined)[] {
    return Object.values(this.#agents).flatMap(({ freeSockets }) => Object.values(freeSockets).flat());
  }

  /** It answers, and cannot serve. Only a new connection finds out where else its name leads. */
  #leave({ hostname }: URL, peer: string | undefined): void {
    if (hostname === peer) return;
    this.#book.failed(peer);
    for (const socket of this.#idle) if (socket?.remoteAddress === peer) socket?.destroy();
  }

  /** The lines of an answer that goes on for as long as the server has something to say. Ends with the connection, and when nothing has come for `quietMs`. */
  async *follow(
    { method, path, body, headers }: Question,
    quietMs: number,
    signal: AbortSignal,
  ): AsyncGenerator<string> {
    const url = this.#urls[this.#at]!;
    const options = {
      method,
      headers: { ...headers },
      signal,
      agent: unboundedFor(url),
      lookup: this.#book.lookup,
      ...this.#tls,
      timeout: quietMs,
    };
    const request = (url.protocol === 'https:' ? secureRequest : plainRequest)(new URL(path, url), options);
    request.on('timeout', () => request.destroy());
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on('response', resolve);
      request.on('error', reject);
      request.end(body);
    });
    let text = '';
    response.setEncoding('utf8');
    for await (const chunk of response) {
      const lines = (chunk as string).split('\n');
      lines[0] = text + lines[0];
      text = lines.pop()!;
      yield* lines;
    }
  }

  async #inTurn(url: URL, question: Question, usual: number): Promise<Timed> {
    if (question.signal !== undefined) return this.#send(url, question, usual);
    const queue = this.#queues.get(url)!;
    await queue.enter(question.patienceMs === undefined ? 'other' : 'urgent');
    return this.#send(url, question, usual).finally(() => queue.leave());
  }

  #failure(url: URL, cause: Error, outcome: 'unknown' | 'not-applied'): EngineError {
    const fault = url.protocol === 'https:' ? certificateFault(this.#service, url.host, cause) : undefined;
    const message = `${this.#service}: ${url.host}: ${messageOf(cause)}`;
    return fault ?? new EngineError('unavailable', message, { outcome, cause });
  }

  #send(url: URL, question: Question, usual: number): Promise<Timed> {
    const { method, path, body, headers, patienceMs, signal, isRepeatable } = question;
    const sentAt = performance.now();
    const isSecure = url.protocol === 'https:';
    const timeout = signal === undefined ? Math.min(patienceMs ?? usual, usual) : (patienceMs ?? usual);
    const connection =
      signal === undefined
        ? { agent: this.#agents[isSecure ? 'https:' : 'http:'] }
        : { signal, agent: unboundedFor(url), lookup: this.#book.lookup };
    const queue = this.#queues.get(url)!;
    return new Promise((resolve, reject) => {
      const answersBefore = queue.answers;
      let isSent = false;
      let peer: string | undefined;
      const fail = (error: Error): void => {
        if (signal?.aborted !== true) this.#book.failed(peer);
        reject(this.#failure(url, error, isSent ? 'unknown' : 'not-applied'));
      };
      // With each request: global-agent puts its own agent in the place of ours.
      const options = { method, headers: { ...headers }, ...connection, ...this.#tls, timeout };
      const request = (isSecure ? secureRequest : plainRequest)(new URL(path, url), options, (response) => {
        queue.answers += 1;
        const chunks: Buffer[] = [];
        let size = 0;
        response.on('data', (chunk: Buffer) => {
          size += chunk.length;
          if (size <= constants.MAX_STRING_LENGTH) chunks.push(chunk);
          else response.destroy(new Error('the response exceeds the maximum string length'));
        });
        response.on('error', fail);
        response.on('end', () => {
          const { statusCode: status = 0, headers } = response;
          resolve({
            status,
            headers,
            text: Buffer.concat(chunks).toString('utf8'),
            tookMs: performance.now() - sentAt,
            peer,
          });
        });
      });
      request.on('socket', (socket) => {
        // After an answer that came before all was written, Node.js listens no more, and the rest may fail.
        socket.off('error', ignore).on('error', ignore);
        const reached = (): void => {
          peer = socket.remoteAddress;
        };
        if (socket.connecting) socket.once('connect', reached);
        else reached();
        const connected = (): void => {
          isSent = true;
        };
        if (socket.connecting) socket.once(isSecure ? 'secureConnect' : 'connect', connected);
        else connected();
        // Node.js lets the first time-out pass while a write waits for the handshake.
        if (isSent || !isSecure) return;
        const timer = setTimeout(() => isSent || request.emit('timeout'), timeout);
        request.once('close', () => clearTimeout(timer));
      });
      request.on('timeout', () => {
        const silence = new Error(`no response within ${Math.round(timeout)} ms`);
        // Nor to any other: those behind it would each wait as long, some at a time.
        if (timeout === usual && queue.answers === answersBefore)
          queue.giveUp(this.#failure(url, silence, 'not-applied'));
        // A proxy that has forgotten this connection has forgotten those beside it.
        if (request.reusedSocket && queue.answers === answersBefore) this.disconnect();
        request.destroy(silence);
      });
      request.on('error', (error) => {
        const wasClosed = request.reusedSocket && ['ECONNRESET', 'EPIPE'].includes(Object(error).code);
        if (wasClosed) this.disconnect();
        if (wasClosed && isRepeatable === true) resolve(this.#send(url, { ...question, isRepeatable: false }, usual));
        else fail(error);
      });
      request.end(body);
    });
  }
}

function ignore(): void {}

function parsed(endpoint: string, example: string): URL {
  const text = typeof endpoint === 'string' && !endpoint.includes('://') ? `http://${endpoint}` : endpoint;
  const url = typeof text === 'string' && URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && /^https?:$/.test(url.protocol) && url.hostname !== '') return url;
  throw invalid(`endpoints must contain addresses such as ${example}, not ${shownAddress(endpoint)}`);
}
