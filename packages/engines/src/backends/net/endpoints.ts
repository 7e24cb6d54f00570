/**
 * Sends HTTP requests to a service with several addresses, such as the members of a cluster, and fails over between
 * them. It uses real time, like its sockets.
 */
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
import { processEnv } from '../../runtime/process/process-env.ts';
import { AddressBook } from './address-book.ts';
import { certificateFault, parsedOnce } from './certificates.ts';
import { ConnectionQueue } from './connection-queue.ts';
import { OneCluster } from './one-cluster.ts';

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether sending it twice is harmless, so that the next address can be tried after a timeout. */
  readonly isRepeatable?: boolean;
  /**
   * A timeout shorter than the usual one. Such a request, for example a renewal, has its own lane in the connection
   * queue.
   */
  readonly timeoutMs?: number | undefined;
  /** Marks a long poll. It gets its own connection, and `timeoutMs` is its whole timeout. */
  readonly signal?: AbortSignal;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** How to ask one address which cluster it belongs to. See `Identify`. */
export interface ClusterProbe {
  readonly request: HttpRequest;
  identityIn(response: HttpResponse): readonly string[];
}

type Timed = HttpResponse & { readonly tookMs: number; readonly peer: string | undefined };

/** Bounds the connections to one address during a burst. */
const SOCKETS_MAX = 32;
const TIMEOUT_MS = 5000;
/** The timeout while another address remains to be tried. */
const FAILOVER_TIMEOUT_MS = 1500;
const SLOW_FOR_MS = 30_000;

/**
 * Agents for long polls and streams, with the settings of the global agents. Those are not used, because they may lead
 * to a proxy that must not see the token.
 */
const KEEP_ALIVE = { keepAlive: true, timeout: 5000 };
const [plainAgent, tlsAgent] = [new PlainAgent(KEEP_ALIVE), new TlsAgent(KEEP_ALIVE)];
const unboundedFor = ({ protocol }: URL): PlainAgent => (protocol === 'https:' ? tlsAgent : plainAgent);

export class Endpoints {
  readonly #service: string;
  readonly #urls: readonly URL[];
  readonly #tls: ConnectionOptions | undefined;
  readonly #agents: { readonly 'http:': PlainAgent; readonly 'https:': TlsAgent };
  readonly #queues = new Map<URL, ConnectionQueue>();
  readonly #book = new AddressBook();
  /** The index of the address that responded last. */
  #at = 0;
  /** Until then every address gets the full timeout, because a response needed it and no other address was faster. */
  #slowUntil = 0;
  /** For each address: until when it is not tried as a faster alternative, because it has failed. */
  readonly #shunnedUntil: number[] = [];

  #oneCluster: OneCluster | undefined;

  /**
   * @param service The service's name, for messages.
   * @param example A typical address, for messages.
   */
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
    for (const url of this.#urls) this.#queues.set(url, new ConnectionQueue(processEnv(), socketsMax));
    const plain = this.#urls.find(({ protocol }) => protocol === 'http:');
    if (tls !== undefined && plain !== undefined)
      throw invalid(
        `${service}: tls is set, but the endpoint ${plain.host} would not use it: use https://${plain.host}, or remove tls`,
      );
    const nested = this.#urls.find(({ pathname, search }) => !/^\/(v\d+\/?)?$/.test(pathname + search));
    if (nested !== undefined)
      throw invalid(
        `${service}: an endpoint cannot have the path ${nested.pathname}${nested.search && '?…'}, because requests go to the root of ${nested.host}: use the prefix option to separate applications`,
      );
    const options = { keepAlive: true, maxSockets: socketsMax, lookup: this.#book.lookup };
    this.#agents = { 'http:': new PlainAgent(options), 'https:': new TlsAgent({ ...options, ...tls }) };
  }

  /** Makes `ask` use an address only after it has been compared with the others. */
  expectOneCluster({ request, identityIn }: ClusterProbe): void {
    this.#oneCluster = new OneCluster(this.#service, this.#urls, async (url) => {
      const isSlow = performance.now() < this.#slowUntil;
      const response = await this.#send(
        url,
        { ...request, isRepeatable: true },
        isSlow ? TIMEOUT_MS : FAILOVER_TIMEOUT_MS,
      );
      if (response.status < 500) return identityIn(response);
      throw this.#failure(url, new Error(`HTTP status ${response.status}`), 'not-applied');
    });
  }

  /** Rejects if the addresses that respond belong to different clusters. */
  async checkOneCluster(): Promise<void> {
    if (this.#urls.length > 1) await this.#oneCluster?.failureOf(this.#urls[0]!, true);
  }

  /**
   * Sends a request. `isOwn` says whether a response comes from the service. If it comes from a proxy instead, the next
   * address is tried.
   */
  async ask(call: HttpRequest, isOwn: (reply: HttpResponse) => boolean = () => true): Promise<HttpResponse> {
    const first = this.#at;
    let reply: HttpResponse | undefined;
    const failures: unknown[] = [];
    let hasChecked = false;
    for (let i = 0; i < this.#urls.length; i++) {
      const at = (first + i) % this.#urls.length;
      if (this.#oneCluster?.admits(this.#urls[at]!) === false) {
        const failure = await this.#oneCluster.failureOf(this.#urls[at]!, !hasChecked);
        hasChecked = true;
        if (failure !== undefined) {
          failures.push(failure);
          this.#shunnedUntil[at] = performance.now() + SLOW_FOR_MS;
          continue;
        }
      }
      const hasOthers = i < this.#urls.length - 1 && performance.now() >= this.#slowUntil;
      const usual = call.isRepeatable === true && hasOthers ? FAILOVER_TIMEOUT_MS : TIMEOUT_MS;
      try {
        const { tookMs, peer, ...given } = await this.#queued(this.#urls[at]!, call, usual);
        reply = given;
        // A 5xx status means that the member is alive, but perhaps partitioned from its cluster.
        if (reply.status < 500 && isOwn(reply)) {
          const isSlow = tookMs > FAILOVER_TIMEOUT_MS && call.isRepeatable === true && call.signal === undefined;
          if (isSlow) this.#slowUntil = performance.now() + SLOW_FOR_MS;
          // After a slow response, try the next address, which may be faster.
          const next = (at + 1) % this.#urls.length;
          this.#at = isSlow && performance.now() >= (this.#shunnedUntil[next] ?? 0) ? next : at;
          return reply;
        }
        this.#leave(this.#urls[at]!, peer);
        if (call.isRepeatable !== true) break;
      } catch (error) {
        // A cancellation is not the fault of this address.
        if (call.signal?.aborted === true) throw error;
        failures.push(error);
        this.#shunnedUntil[at] = performance.now() + SLOW_FOR_MS;
        if (call.isRepeatable !== true && (error as EngineError).outcome !== 'not-applied') break;
      }
    }
    // Start with another address next time.
    if (this.#at === first) this.#at = (first + 1) % this.#urls.length;
    if (reply !== undefined) return reply;
    // No address has identified itself in time, so the next attempt waits longer.
    if (hasChecked) this.#slowUntil = performance.now() + SLOW_FOR_MS;
    throw this.#ofAll(failures);
  }

  /**
   * Chooses the error to report: the last one, but a transient one if at least half are, since those members may have
   * the right certificate.
   */
  #ofAll(failures: readonly unknown[]): unknown {
    const transient = failures.filter((each) => each instanceof EngineError && each.retryable);
    const failure = (2 * transient.length >= failures.length ? transient : failures).at(-1);
    return failure instanceof EngineError
      ? failure
      : (certificateFault(this.#service, 'the server', failure) ?? failure);
  }

  /** Closes the idle connections. A server accepts only a limited number from one address. */
  disconnect(): void {
    for (const socket of this.#idle) socket?.destroy();
  }

  get #idle(): readonly (Socket | undefined)[] {
    return Object.values(this.#agents).flatMap(({ freeSockets }) => Object.values(freeSockets).flat());
  }

  /** Avoids a peer that responds but cannot serve. Only a new connection finds the other addresses of its host name. */
  #leave({ hostname }: URL, peer: string | undefined): void {
    if (hostname === peer) return;
    this.#book.failed(peer);
    for (const socket of this.#idle) if (socket?.remoteAddress === peer) socket?.destroy();
  }

  /** Yields the lines of a streaming response. Ends when the connection does, or after `quietMs` without data. */
  async *follow(
    { method, path, body, headers }: HttpRequest,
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

  async #queued(url: URL, call: HttpRequest, usual: number): Promise<Timed> {
    if (call.signal !== undefined) return this.#send(url, call, usual);
    return this.#queues
      .get(url)!
      .run(call.timeoutMs === undefined ? 'other' : 'urgent', () => this.#send(url, call, usual));
  }

  #failure(url: URL, cause: Error, outcome: 'unknown' | 'not-applied'): EngineError {
    const fault = url.protocol === 'https:' ? certificateFault(this.#service, url.host, cause) : undefined;
    const message = `${this.#service}: ${url.host}: ${messageOf(cause)}`;
    return fault ?? new EngineError('unavailable', message, { outcome, cause });
  }

  #send(url: URL, call: HttpRequest, usual: number): Promise<Timed> {
    const { method, path, body, headers, timeoutMs, signal, isRepeatable } = call;
    const sentAt = performance.now();
    const isSecure = url.protocol === 'https:';
    const timeout = signal === undefined ? Math.min(timeoutMs ?? usual, usual) : (timeoutMs ?? usual);
    const connection =
      signal === undefined
        ? { agent: this.#agents[isSecure ? 'https:' : 'http:'] }
        : { signal, agent: unboundedFor(url), lookup: this.#book.lookup };
    const queue = this.#queues.get(url)!;
    return new Promise((resolve, reject) => {
      const responsesBefore = queue.responses;
      let isSent = false;
      let peer: string | undefined;
      const fail = (error: Error): void => {
        if (signal?.aborted !== true) this.#book.failed(peer);
        reject(this.#failure(url, error, isSent ? 'unknown' : 'not-applied'));
      };
      // The TLS options are repeated in each request, because global-agent replaces our agent with its own.
      const options = { method, headers: { ...headers }, ...connection, ...this.#tls, timeout };
      const request = (isSecure ? secureRequest : plainRequest)(new URL(path, url), options, (response) => {
        queue.responses += 1;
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
        // After a response that precedes the end of the request, Node.js removes its error listener, and the remaining
        // writes may fail.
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
        // Node.js ignores the first timeout while a write waits for the handshake.
        if (isSent || !isSecure) return;
        const timer = setTimeout(() => isSent || request.emit('timeout'), timeout);
        request.once('close', () => clearTimeout(timer));
      });
      request.on('timeout', () => {
        const silence = new Error(`no response within ${Math.round(timeout)} ms`);
        // No other request was answered either, so fail the queued ones instead of letting each time out in turn.
        if (timeout === usual && queue.responses === responsesBefore)
          queue.failWaiting(this.#failure(url, silence, 'not-applied'));
        // A proxy that has dropped this connection has dropped the other idle ones too.
        if (request.reusedSocket && queue.responses === responsesBefore) this.disconnect();
        request.destroy(silence);
      });
      request.on('error', (error) => {
        const wasClosed = request.reusedSocket && ['ECONNRESET', 'EPIPE'].includes(Object(error).code);
        if (wasClosed) this.disconnect();
        if (wasClosed && isRepeatable === true) resolve(this.#send(url, { ...call, isRepeatable: false }, usual));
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
