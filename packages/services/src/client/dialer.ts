/** Opens connections to instances: in plain text, or with mutual TLS. */
import { connect, type Socket } from 'node:net';
import { EngineError } from '@quorate/engines';
import { type Context, invalid, messageOf } from '@quorate/engines/internal';
import { CertificateError, Credentials, dialSecurely } from '@quorate/env/node';
import type { ServiceTlsOptions } from '../options.ts';
import { authorityOf } from '../registry/service-name.ts';

/** Where an instance listens. */
export interface Address {
  readonly address: string;
  readonly port: number;
}

export interface Destination {
  /** The service that the caller asked for. With TLS, the instance must present its certificate. */
  readonly service: string;
  readonly instance: Address;
}

type Warnings = Context<unknown>['warnings'];

export const CONNECT_TIMEOUT_MS = 2000;
/** Twice the size of one read. With less, every full read would pause its socket, which costs two system calls. */
export const BUFFER_BYTES = 131_072;
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000, highWaterMark: BUFFER_BYTES };

export class Dialer {
  readonly #tls: ServiceTlsOptions | undefined;
  readonly #warnings: Warnings;
  #credentials: Promise<Credentials> | undefined;

  constructor(warnings: Warnings, tls?: ServiceTlsOptions) {
    this.#warnings = warnings;
    this.#tls = tls;
  }

  get isSecure(): boolean {
    return this.#tls !== undefined;
  }

  /**
   * Loads the certificates on first use, and keeps them up to date. Wait for this before an instance is picked, so that
   * a fault in the files does not count against it. Returns undefined without TLS.
   */
  credentials(): Promise<Credentials> | undefined {
    if (this.#tls === undefined) return undefined;
    this.#credentials ??= openCredentials(this.#tls, this.#warnings).catch((error: unknown) => {
      this.#credentials = undefined;
      throw error;
    });
    return this.#credentials;
  }

  /** Rejects if the connection fails or takes longer than `timeoutMs`. Later errors only close the socket. */
  async connect({ service, instance }: Destination, timeoutMs: number): Promise<Socket> {
    const credentials = await this.credentials();
    const options = { ...SOCKET_OPTIONS, host: instance.address, port: instance.port };
    // `tls.connect()` ignores these two options.
    const socket =
      credentials === undefined
        ? connect(options)
        : dialSecurely(credentials, options, service).setNoDelay().setKeepAlive(true, options.keepAliveInitialDelay);
    return new Promise((resolve, reject) => {
      const expire = (): void => {
        const message = `no connection to ${authorityOf(instance)} within ${timeoutMs} ms`;
        socket.destroy(Object.assign(new Error(message), { code: 'ETIMEDOUT' }));
      };
      const timer = setTimeout(expire, timeoutMs);
      socket.on('error', (error) => {
        clearTimeout(timer);
        reject(this.#reportFailure(service, instance, error));
      });
      socket.once(credentials === undefined ? 'connect' : 'secureConnect', () => {
        // The certificate has been refused, and the error follows.
        if (socket.destroyed) return;
        clearTimeout(timer);
        resolve(socket);
      });
    });
  }

  /** Stops reloading the certificates. */
  close(): void {
    this.#credentials?.then(
      (credentials) => credentials[Symbol.dispose](),
      () => {},
    );
  }

  /**
   * Returns the error for the caller. Warns of a TLS failure, which a retry on another instance would otherwise hide.
   */
  #reportFailure(service: string, instance: Address, cause: NodeJS.ErrnoException): Error {
    const isPlaintext = cause.code === 'ERR_SSL_WRONG_VERSION_NUMBER';
    const error = isPlaintext
      ? Object.assign(new Error(`${authorityOf(instance)} does not use TLS`, { cause }), { code: cause.code })
      : cause;
    if (isPlaintext || error instanceof CertificateError)
      this.#warnings.once('QUORATE_SERVICE_TLS', `an instance of ${service} is refused: ${error.message}`);
    return error;
  }
}

async function openCredentials(tls: ServiceTlsOptions, warnings: Warnings): Promise<Credentials> {
  const warn = (message: string, { reason }: { readonly reason?: unknown } = {}): void =>
    warnings.emit('QUORATE_SERVICE_TLS', reason === undefined ? message : `${message}: ${reason}`);
  const log = { debug() {}, info() {}, warn, error: warn };
  const credentials = await Credentials.open(tls, { log }).catch((cause: unknown) => {
    throw new EngineError('invalid-argument', messageOf(cause), { cause });
  });
  if (credentials.own !== undefined && credentials.hasAuthorities) return credentials;
  credentials[Symbol.dispose]();
  throw invalid('tls needs a certificate, its key and a CA: create them with quorate certs --services NAME');
}
