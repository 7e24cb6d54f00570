import { createRequire } from 'node:module';
import type { Answer, DecodedPacket } from 'dns-packet';

/** The parts of `dns-packet` that the gateway uses. */
export interface Codec {
  decode(message: Buffer): DecodedPacket;
  readonly answer: { encode(record: Answer): Buffer };
}

/**
 * Loads `dns-packet`. It is a CommonJS module that requires `buffer`, so a static import would break every application
 * that bundles a node into one ES module, even if it serves no DNS.
 */
export function loadCodec(): Codec {
  try {
    return createRequire(import.meta.url ?? process.argv[1])('dns-packet') as Codec;
  } catch (cause) {
    const advice = 'if the program is bundled, mark quorate as external, or install dns-packet beside the bundle';
    throw new Error(`the DNS port needs the package dns-packet: ${advice}`, { cause });
  }
}
