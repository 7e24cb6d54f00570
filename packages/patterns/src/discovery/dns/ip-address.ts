/** A parsed IPv4 or IPv6 address. */

export interface IpAddress {
  readonly family: 4 | 6;
  /** 4 or 16 numbers below 256. */
  readonly bytes: readonly number[];
}

/**
 * Parses dotted IPv4, or IPv6 as in RFC 4291, section 2.2. Returns undefined for anything else, including IPv4 with
 * leading zeros, zone indexes and prefix lengths.
 */
export function parseIpAddress(text: string): IpAddress | undefined {
  return text.includes(':') ? parseIpv6(text) : parseIpv4(text);
}

/**
 * Returns the reverse DNS name: `1.2.0.192.in-addr.arpa` (RFC 1035, section 3.5), or 32 nibbles under `ip6.arpa` (RFC
 * 3596, section 2.5).
 */
export function reverseName({ family, bytes }: IpAddress): string {
  if (family === 4) return `${bytes.toReversed().join('.')}.in-addr.arpa`;
  const nibbles = bytes.flatMap((byte) => [byte >>> 4, byte & 15]);
  return `${nibbles
    .reverse()
    .map((nibble) => nibble.toString(16))
    .join('.')}.ip6.arpa`;
}

/** Returns an address's bytes as 8 or 32 hexadecimal digits. */
export function hexOfAddress({ bytes }: IpAddress): string {
  return bytes.map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** The inverse of `hexOfAddress`, as text. Returns undefined for anything else. */
export function addressOfHex(hex: string): string | undefined {
  if (/^[0-9a-f]{32}$/.test(hex)) return hex.match(/.{4}/g)!.join(':');
  if (!/^[0-9a-f]{8}$/.test(hex)) return undefined;
  return hex
    .match(/../g)!
    .map((byte) => Number.parseInt(byte, 16))
    .join('.');
}

function parseIpv4(text: string): IpAddress | undefined {
  const parts = text.split('.');
  if (parts.length !== 4 || !parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) < 256))
    return undefined;
  return { family: 4, bytes: parts.map(Number) };
}

function parseIpv6(text: string): IpAddress | undefined {
  const halves = text.split('::');
  // A dotted IPv4 address can only be the last part.
  if (halves.length > 2 || (halves.length === 2 && halves[0]!.includes('.'))) return undefined;
  const [head, tail] = halves.map(groupsOf);
  if (head === undefined || (halves.length === 2 && tail === undefined)) return undefined;
  const missing = 8 - head.length - (tail?.length ?? 0);
  if (tail === undefined ? missing !== 0 : missing < 1) return undefined;
  const groups = [...head, ...new Array<number>(missing).fill(0), ...(tail ?? [])];
  return { family: 6, bytes: groups.flatMap((group) => [group >>> 8, group & 255]) };
}

/**
 * Parses the 16-bit groups on one side of `::`. The last may be a dotted IPv4 address. Returns undefined if invalid.
 */
function groupsOf(text: string): number[] | undefined {
  if (text === '') return [];
  const groups: number[] = [];
  const parts = text.split(':');
  for (const [at, part] of parts.entries()) {
    const dotted = at === parts.length - 1 && part.includes('.') ? parseIpv4(part) : undefined;
    if (dotted !== undefined) {
      const [a, b, c, d] = dotted.bytes as [number, number, number, number];
      groups.push(a * 256 + b, c * 256 + d);
    } else if (/^[0-9a-fA-F]{1,4}$/.test(part)) groups.push(Number.parseInt(part, 16));
    else return undefined;
  }
  return groups;
}
