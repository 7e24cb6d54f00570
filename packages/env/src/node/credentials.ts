import type { X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { Log } from '../log.ts';
import { CertificateError, faultOfTime, subjectOf } from './certificate-faults.ts';
import {
  anchored,
  checkMaterial,
  type Material,
  nameOf,
  objectionOfOthers,
  type PemSources,
  readMaterial,
} from './credentials-files.ts';
import { native } from './native-timers.ts';
import { rereadEvery, WITHOUT_WAITING } from './rereading.ts';
import { asTrustAnchors } from './trust-anchors.ts';

export type TlsVersion = '1.2' | '1.3';

export interface TlsOptions extends PemSources {
  /** Hosts, addresses or common names that the certificates of servers and of other nodes may be for. Default: the address that was called. */
  readonly names?: readonly string[] | undefined;
  /** Default 1.2. */
  readonly minVersion?: TlsVersion | undefined;
  /** Of a server: clients may come without a certificate. Nodes never may. */
  readonly anyClient?: boolean | undefined;
  /** Of a server: plain text is served as well, as long as not all who call have been given certificates. */
  readonly plainToo?: boolean | undefined;
}

export interface CredentialsOwner {
  readonly log?: Log | undefined;
  /** It is called by others, and calls them: it must have a certificate for both, and know whom to trust. */
  readonly isNode?: boolean | undefined;
  /** It is called by others: its certificate must do for that. Default: as `isNode`. */
  readonly isServer?: boolean | undefined;
  /** Host by which other nodes call this one; undefined when there are none. */
  readonly address?: string | undefined;
}

/** How often files are looked at. */
const LOOK_MS = 5_000;
/** From so long before its end on, a certificate is spoken of once a day. */
const SOON_MS = 14 * 86_400_000;
const DAY_MS = 86_400_000;

/**
 * What a process shows to others, and whom it trusts. Files are read again while it runs: connections that are made afterwards use what they hold then, and
 * those that are open stay. What cannot be used, such as a file that is only half written, leaves the former ones in use.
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
  /** Said once each. */
  #complaint = '';
  #spokenAt = Number.NEGATIVE_INFINITY;

  /** Rejects with `CertificateError`, naming what cannot be used. */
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
    this.#sources = anchored(options);
    this.#log = owner.log;
    this.#owner = owner;
    this.#material = material;
    this.#own = own;
    this.#use(material, own);
    const objection = this.#objectionOfOthers(material);
    if (objection !== undefined) this.#log?.warn('other nodes may refuse this one', { reason: objection });
    this.#timer = rereadEvery(LOOK_MS, () => this.refresh());
  }

  /** What this process shows; undefined for a client that shows nothing. */
  get own(): X509Certificate | undefined {
    return this.#own;
  }

  /** For the next connection. */
  get context(): SecureContext {
    return this.#context;
  }

  /** Without authorities everybody who calls is a stranger. */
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

  /** `listener` hears of every later change until it is disposed. */
  onChange(listener: (context: SecureContextOptions) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Looks at the files now. Never rejects. */
  async refresh(): Promise<void> {
    try {
      const material = await readMaterial(this.#sources, WITHOUT_WAITING);
      if (!isSame(material, this.#material)) {
        const own = checkMaterial(material, Date.now(), { ...this.options, ...this.#owner });
        const objection = this.#objectionOfOthers(material);
        if (objection !== undefined && this.#objectionOfOthers(this.#material) === undefined)
          throw new CertificateError(objection);
        this.#use(material, own);
        this.#log?.info('certificates read anew', { of: this.#own && subjectOf(this.#own), until: this.#own?.validTo });
        this.#spokenAt = Number.NEGATIVE_INFINITY;
      }
      this.#complaint = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#complaint)
        this.#log?.warn('new certificates cannot be used, the former ones stay in use', { reason: message });
      this.#complaint = message;
    }
    this.#speakOfTheEnd(Date.now());
  }

  #objectionOfOthers(material: Material): string | undefined {
    const { address } = this.#owner;
    if (address === undefined) return undefined;
    // Where names are given, the others have been told some, too.
    return objectionOfOthers(material, this.options.names?.length ? undefined : address);
  }

  #use(material: Material, own: X509Certificate | undefined): void {
    const former = this.#material;
    this.#material = material;
    try {
      this.#context = createSecureContext(this.contextOptions);
    } catch (error) {
      this.#material = former;
      const places = [material.cert, material.key, material.ca].flatMap((found) => found?.place ?? []);
      throw new CertificateError(`${places.join(', ')} cannot be used: ${(error as Error).message}`, { cause: error });
    }
    this.#own = own;
    for (const listener of this.#listeners) listener(this.contextOptions);
  }

  #speakOfTheEnd(nowMs: number): void {
    const own = this.#own;
    if (own === undefined || nowMs - this.#spokenAt < DAY_MS || Date.parse(own.validTo) - nowMs > SOON_MS) return;
    this.#spokenAt = nowMs;
    const its = nameOf(own, this.#material.cert!);
    this.#log?.warn(faultOfTime(its, own, nowMs) ?? `${its} ends soon: renew it`, { until: own.validTo });
  }

  [Symbol.dispose](): void {
    native.clearInterval(this.#timer);
    this.#listeners.clear();
  }
}

const isSame = (one: Material, other: Material): boolean =>
  (['cert', 'key', 'ca'] as const).every((what) => one[what]?.text === other[what]?.text);
