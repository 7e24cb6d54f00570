/**
 * DNS queries and responses in the shape that `dns-packet` encodes. Names have no trailing dot, and types and classes
 * use their mnemonics (RFC 1035, 2782, 3596).
 */

interface RecordOf<Type extends string, Data> {
  readonly type: Type;
  readonly class: 'IN';
  readonly name: string;
  /** How long the record may be cached, in seconds. */
  readonly ttl: number;
  readonly data: Data;
}

export interface SrvData {
  readonly priority: number;
  readonly weight: number;
  readonly port: number;
  readonly target: string;
}

export interface SoaData {
  readonly mname: string;
  readonly rname: string;
  readonly serial: number;
  readonly refresh: number;
  readonly retry: number;
  readonly expire: number;
  readonly minimum: number;
}

export type DnsRecord =
  | RecordOf<'A' | 'AAAA' | 'NS' | 'PTR' | 'CNAME', string>
  | RecordOf<'SRV', SrvData>
  /** Strings of at most 255 bytes. */
  | RecordOf<'TXT', readonly string[]>
  | RecordOf<'SOA', SoaData>
  | RecordOf<'HINFO', { readonly cpu: string; readonly os: string }>;

export interface DnsQuestion {
  /** Case-insensitive. The trailing dot is optional. */
  readonly name: string;
  readonly type: string;
  /** `IN` when absent. */
  readonly class?: string;
}

/** An Extended DNS Error (RFC 8914). */
export interface ExtendedDnsError {
  readonly code: 3 | 19 | 22;
  readonly text: string;
}

export interface DnsReply {
  readonly rcode: 'NOERROR' | 'NXDOMAIN' | 'SERVFAIL' | 'REFUSED';
  readonly isAuthoritative: boolean;
  /** The TC flag: the answers did not all fit, so the client should retry over TCP. */
  readonly isTruncated: boolean;
  readonly answers: readonly DnsRecord[];
  readonly authorities: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
  /** The answers are a random subset, because there are more than `answersMax`. This does not set TC. */
  readonly isPartial: boolean;
  /** Too few instances were healthy, so health was ignored. */
  readonly isPanic: boolean;
  /** The registry is unreachable, and the data is `ageMs` old. */
  readonly isStale: boolean;
  readonly ageMs: number;
  readonly extendedErrors: readonly ExtendedDnsError[];
}
