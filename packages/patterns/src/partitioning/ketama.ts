/**
 * Ketama: the hash ring of memcached clients, reproduced exactly so that caches can be shared with them. It follows
 * libmemcached 1.1, `update_continuum` (libmemcached/hosts.cc) and `dispatch_host` (hash.cc), and spymemcached 2.12,
 * `KetamaNodeLocator` and `KetamaNodeKeyFormatter`. The modes are:
 *
 * - `weighted`: libmemcached with MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED, and spymemcached with `Format.LIBMEMCACHED`.
 *   Servers get 160 points on average, by weight. Each MD5 of "host-i" yields four points, or of "host:port-i" if the
 *   port is not 11211.
 * - `spymemcached`: spymemcached's default, which always hashes "host:port-i". It calls a node configured by name
 *   "name/address", so pass that as `host`. If no server has a weight, each gets 160 points.
 * - `libmemcached-spy`: libmemcached's MEMCACHED_DISTRIBUTION_CONSISTENT_KETAMA_SPY, which hashes "/host:port-i".
 * - `unweighted`: libmemcached with MEMCACHED_BEHAVIOR_KETAMA and MEMCACHED_HASH_MD5. Each server gets 100 points, one
 *   per MD5. Weights are ignored.
 *
 * If you do not need this compatibility, use `HashRing`, because MD5 costs more than the lookup itself. Immutable.
 */
import { textKey } from '../base/index.ts';
import { md5 } from '../integrity/md5.ts';

export interface KetamaServer {
  readonly host: string;
  /**
   * Default 11211, which only the two spymemcached modes include in the hashed name. For a Unix socket, pass its path
   * as `host` and 0 as the port, which is hashed too.
   */
  readonly port?: number;
  /** A positive integer. Default 1. */
  readonly weight?: number;
}

export type KetamaMode = 'weighted' | 'spymemcached' | 'libmemcached-spy' | 'unweighted';

const MODES: readonly KetamaMode[] = ['weighted', 'spymemcached', 'libmemcached-spy', 'unweighted'];

export interface KetamaPoint {
  /** The position on the ring, an unsigned 32-bit integer. */
  readonly point: number;
  readonly server: KetamaServer;
}

export const KETAMA_SERVERS_MAX = 65_535;

const DEFAULT_PORT = 11_211;
const POINTS_WEIGHTED = 160;
const POINTS_UNWEIGHTED = 100;
const POINTS_PER_DIGEST = 4;

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export class Ketama {
  /** The servers in the given order, which breaks ties between colliding points. */
  readonly servers: readonly KetamaServer[];
  readonly mode: KetamaMode;
  readonly #points: Uint32Array;
  readonly #owners: Uint16Array;

  private constructor(servers: readonly KetamaServer[], mode: KetamaMode) {
    this.servers = servers;
    this.mode = mode;
    // Pack each point (32 bits) and its owner (16 bits) into one number, so that a typed array can sort them. If points
    // collide, the earlier server wins in libmemcached, which sorts them. The later one wins in spymemcached, which
    // stores them in a map.
    const packed: number[] = [];
    const last = mode === 'spymemcached' ? servers.length - 1 : 0;
    const digests = digestCounts(servers, mode);
    const perDigest = mode === 'unweighted' ? 1 : POINTS_PER_DIGEST;
    servers.forEach((server, owner) => {
      const name = nameOf(server, mode);
      for (let i = 0; i < digests[owner]!; i++) {
        md5Into(`${name}-${i}`);
        for (let word = 0; word < perDigest; word++)
          packed.push((digest[word]! >>> 0) * 65_536 + Math.abs(last - owner));
      }
    });
    const sorted = Float64Array.from(packed).sort();
    this.#points = Uint32Array.from(sorted, (entry) => Math.floor(entry / 65_536));
    this.#owners = Uint16Array.from(sorted, (entry) => Math.abs(last - (entry % 65_536)));
  }

  /**
   * Builds the ring in O(points · log points). Throws `RangeError` unless there are 1 to 65,535 servers, or for an
   * invalid port, weight or mode.
   */
  static of(servers: readonly KetamaServer[], mode: KetamaMode = 'weighted'): Ketama {
    if (servers.length === 0 || servers.length > KETAMA_SERVERS_MAX)
      throw new RangeError(`ketama needs 1 to ${KETAMA_SERVERS_MAX} servers, got ${servers.length}`);
    if (!MODES.includes(mode)) throw new RangeError(`mode must be one of ${MODES.join(', ')}, got ${mode}`);
    for (const { host, port = DEFAULT_PORT, weight = 1 } of servers) {
      if (!Number.isInteger(weight) || weight < 1)
        throw new RangeError(`the weight of ${JSON.stringify(host)} must be a positive integer, got ${weight}`);
      if (!Number.isInteger(port) || port < 0 || port > 65_535)
        throw new RangeError(`the port of ${JSON.stringify(host)} must be a whole number from 0 to 65535, got ${port}`);
    }
    return new Ketama([...servers], mode);
  }

  /**
   * Returns a key's position on the ring: the first four bytes of the MD5 of its UTF-8, as a little-endian unsigned
   * integer.
   */
  static hashOf(key: string): number {
    md5Into(textKey(key));
    return digest[0]! >>> 0;
  }

  /** The server of a key. O(log points); allocates nothing for a key of ASCII characters. */
  serverOf(key: string): KetamaServer {
    return this.servers[this.#owners[this.#pointAt(Ketama.hashOf(key))]!]!;
  }

  /** The first point at or after `hash` on the circle. */
  pointOf(hash: number): KetamaPoint {
    const at = this.#pointAt(hash);
    return { point: this.#points[at]!, server: this.servers[this.#owners[at]!]! };
  }

  /** The whole continuum, ascending. */
  continuum(): KetamaPoint[] {
    return Array.from(this.#points, (point, i) => ({ point, server: this.servers[this.#owners[i]!]! }));
  }

  #pointAt(hash: number): number {
    const points = this.#points;
    let low = 0;
    let high = points.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (points[middle]! < hash) low = middle + 1;
      else high = middle;
    }
    return low === points.length ? 0 : low;
  }
}

function nameOf({ host, port = DEFAULT_PORT }: KetamaServer, mode: KetamaMode): string {
  if (mode === 'spymemcached') return `${host}:${port}`;
  if (mode === 'libmemcached-spy') return `/${host}:${port}`;
  return port === DEFAULT_PORT ? host : `${host}:${port}`;
}

/**
 * Returns the number of MD5 digests for each server. It uses single precision like the original clients, because double
 * precision would give some servers four more points.
 */
function digestCounts(servers: readonly KetamaServer[], mode: KetamaMode): number[] {
  if (mode === 'unweighted') return servers.map(() => POINTS_UNWEIGHTED);
  const isPlain = mode === 'spymemcached' && servers.every(({ weight }) => weight === undefined);
  if (isPlain) return servers.map(() => POINTS_WEIGHTED / POINTS_PER_DIGEST);
  const { fround } = Math;
  const total = fround(servers.reduce((sum, { weight = 1 }) => sum + weight, 0));
  return servers.map(({ weight = 1 }) => {
    const part = fround(fround(weight) / total);
    const perServer = fround(fround(part * POINTS_WEIGHTED) / POINTS_PER_DIGEST);
    return Math.floor(fround(fround(perServer * servers.length) + fround(1e-10)));
  });
}

/** The last digest, as four words, low byte first. Reused, so that a lookup does not allocate. */
const digest = new Int32Array(4);
const block = new Int32Array(16);
const BLOCK_BYTES = 64;
/** The word index of the 8-byte length in the last MD5 block. The padding byte must fit before it. */
const LENGTH_WORD = 14;

function md5Into(text: string): void {
  for (let i = 0; i < 4; i++) digest[i] = md5.initial[i]!;
  block.fill(0);
  const size = feedAscii(text);
  if (size >= 0) return finish(size);
  for (let i = 0; i < 4; i++) digest[i] = md5.initial[i]!;
  block.fill(0);
  const bytes = new TextEncoder().encode(text);
  for (let i = 0; i < bytes.length; i++) feed(bytes[i]!, i);
  finish(bytes.length);
}

/** Feeds an ASCII string to MD5 and returns its length, or −1 at the first non-ASCII character. */
function feedAscii(text: string): number {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return -1;
    feed(code, i);
  }
  return text.length;
}

function feed(byte: number, at: number): void {
  const within = at % BLOCK_BYTES;
  block[within >> 2]! |= byte << (8 * (within & 3));
  if (within === BLOCK_BYTES - 1) compress();
}

function compress(): void {
  md5.compress(digest, block);
  block.fill(0);
}

function finish(size: number): void {
  const within = size % BLOCK_BYTES;
  block[within >> 2]! |= 0x80 << (8 * (within & 3));
  if (within >> 2 >= LENGTH_WORD) compress();
  block[LENGTH_WORD] = size << 3;
  block[LENGTH_WORD + 1] = size >>> 29;
  compress();
}
