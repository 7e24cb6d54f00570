import type { X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Log } from '../../log.ts';
import { native } from '../time/native-timers.ts';
import { CertificateError, subjectOf, validityError } from './certificate-errors.ts';
import {
  checkMaterial,
  type Material,
  nameOf,
  type PemSources,
  predictPeerRejection,
  readMaterial,
  withAbsolutePaths,
} from './credentials-files.ts';
import { NONBLOCKING_READ, reloadEvery } from './reload.ts';
import { asTrustAnchors } from './trust-anchors.ts';

export type TlsVersion = '1.2' | '1.3';

export interface TlsOptions extends PemSources {
  /**
   * Host names, addresses or common names to accept in server and node certificates. Default: the host connected to.
   */
  readonly names?: readonly string[] | undefined;
  /** The minimum TLS version. Default 1.2. */
  readonly minVersion?: TlsVersion | undefined;
  /** Server only: accept clients without a certificate. Other nodes always need one. */
  readonly anyClient?: boolean | undefined;
  /** Server only: also accept plaintext connections, for use while TLS is being rolled out. */
  readonly plainToo?: boolean | undefined;
}

export interface CredentialsOwner {
  readonly log?: Log | undefined;
  /** The process is a cluster node. It needs a CA, and a certificate valid for both server and client use. */
  readonly isNode?: boolean | undefined;
  /** The process is a server and needs a certificate valid for server use. Default: the value of `isNode`. */
  readonly isServer?: boolean | undefined;
  /** The host that other nodes use to reach this one. Undefined if there are no other nodes. */
  readonly address?: string | undefined;
}

/** Interval at which the files are checked for changes. */
const RELOAD_INTERVAL_MS = 5_000;
/** A daily warning is logged when the certificate expires within this time. */
const EXPIRY_WARNING_MS = 14 * 86_400_000;
const DAY_MS = 86_400_000;

/**
 * The TLS certificate, key and trusted CAs of a process. Files are reloaded at run time: new connections use the new
 * contents, and open connections are unaffected. If the new files are invalid, for example half written, the previous
 * ones stay in use.
 */
export class Credentials implements Disposable {
  readonly options: TlsOptions;
  readonly #sources: TlsOptions;
  readonly #log: Log | undefined;
  readonly #owner: CredentialsOwner & { readonly isNode: boolean };
  readonly #listeners = new Set<(context: SecureContextOptions) => void>();
  readonly #timer: ReturnType<typeof setInterval>;
  #material: Material;
  #own: X509Certificate | undefined;
  #context!: SecureContext;
  /** The last reload error, kept so that it is logged only once. */
  #lastReloadError = '';
  #warnedAt = Number.NEGATIVE_INFINITY;

  /** Loads the credentials. Rejects with `CertificateError` if they are invalid. */
  static async open(options: TlsOptions, whose: CredentialsOwner = {}): Promise<Credentials> {
    const owner = { ...whose, isNode: whose.isNode === true };
    const material = await readMaterial(options);
    return new Credentials(options, material, checkMaterial(material, Date.now(), { ...options, ...owner }), owner);
  }

  private constructor(
    options: TlsOptions,
    material: Material,
    own: X509Certificate | undefined,
    owner: CredentialsOwner & { readonly isNode: boolean },
  ) {
    this.options = options;
    this.#sources = withAbsolutePaths(options);
    this.#log = owner.log;
    this.#owner = owner;
    this.#material = material;
    this.#own = own;
    this.#use(material, own);
    const objection = this.#predictPeerRejection(material);
    if (objection !== undefined)
      this.#log?.warn('other nodes may reject the certificate of this node', { reason: objection });
    this.#timer = reloadEvery(RELOAD_INTERVAL_MS, () => this.refresh());
  }

  /** The certificate of this process. Undefined for a client without one. */
  get own(): X509Certificate | undefined {
    return this.#own;
  }

  /** The secure context to use for the next connection. */
  get context(): SecureContext {
    return this.#context;
  }

  /** Whether any CA is configured. Without one, no client can be verified. */
  get hasAuthorities(): boolean {
    return this.#material.ca !== undefined;
  }

  get contextOptions(): SecureContextOptions {
    const { cert, key, ca } = this.#material;
    return {
      minVersion: `TLSv${this.options.minVersion ?? '1.2'}`,
      ...(cert && key && { cert: cert.text, key: key.text }),
      ...(ca && { ca: asTrustAnchors(ca.text) }),
    };
  }

  /** Calls `listener` after each reload, until the result is disposed. */
  onChange(listener: (context: SecureContextOptions) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Reloads the files now if they have changed. Never rejects. */
  async refresh(): Promise<void> {
    try {
      const material = await readMaterial(this.#sources, NONBLOCKING_READ);
      if (!isSame(material, this.#material)) {
        const own = checkMaterial(material, Date.now(), { ...this.options, ...this.#owner });
        const objection = this.#predictPeerRejection(material);
        if (objection !== undefined && this.#predictPeerRejection(this.#material) === undefined)
          throw new CertificateError(objection);
        this.#use(material, own);
        this.#log?.info('certificates reloaded', { of: this.#own && subjectOf(this.#own), until: this.#own?.validTo });
        this.#warnedAt = Number.NEGATIVE_INFINITY;
      }
      this.#lastReloadError = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#lastReloadError)
        this.#log?.warn('new certificates cannot be used, the previous ones stay in use', { reason: message });
      this.#lastReloadError = message;
    }
    this.#warnOfExpiry(Date.now());
  }

  #predictPeerRejection(material: Material): string | undefined {
    const { address } = this.#owner;
    if (address === undefined) return undefined;
    // If `names` is set, assume that the other nodes also check names instead of the address.
    return predictPeerRejection(material, this.options.names?.length ? undefined : address);
  }

  #use(material: Material, own: X509Certificate | undefined): void {
    const former = this.#material;
    this.#material = material;
    try {
      this.#context = createSecureContext(this.contextOptions);
    } catch (error) {
      this.#material = former;
      const sources = [material.cert, material.key, material.ca].flatMap((found) => found?.source ?? []);
      throw new CertificateError(`${sources.join(', ')} cannot be used: ${(error as Error).message}`, { cause: error });
    }
    this.#own = own;
    for (const listener of this.#listeners) listener(this.contextOptions);
  }

  #warnOfExpiry(nowMs: number): void {
    const own = this.#own;
    if (own === undefined || nowMs - this.#warnedAt < DAY_MS || Date.parse(own.validTo) - nowMs > EXPIRY_WARNING_MS)
      return;
    this.#warnedAt = nowMs;
    const description = nameOf(own, this.#material.cert!);
    this.#log?.warn(validityError(description, own, nowMs) ?? `${description} expires soon: renew it`, {
      until: own.validTo,
    });
  }

  [Symbol.dispose](): void {
    native.clearInterval(this.#timer);
    this.#listeners.clear();
  }
}

const isSame = (one: Material, other: Material): boolean =>
  (['cert', 'key', 'ca'] as const).every((what) => one[what]?.text === other[what]?.text);
