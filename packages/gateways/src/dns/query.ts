/** Decodes DNS queries (RFC 1035, section 4.1; RFC 6891). */
import type { DnsQuestion } from '@quorate/patterns/discovery';
import type { Codec } from './codec.ts';

export const HEADER_BYTES = 12;
/** A query holds one name and a few EDNS options. */
export const QUERY_BYTES_MAX = 1232;

export const Rcode = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5, BADVERS: 16 } as const;
export type RcodeName = keyof typeof Rcode;

export interface Query {
  readonly kind: 'query';
  readonly question: DnsQuestion;
  /** The offset in the message after the question. */
  readonly questionEnd: number;
  readonly edns: { readonly version: number; readonly payloadBytes: number } | undefined;
}

export type DecodedQuery = Query | { readonly kind: 'invalid'; readonly rcode: 'FORMERR' | 'NOTIMP' };

const FORMAT_ERROR: DecodedQuery = { kind: 'invalid', rcode: 'FORMERR' };
const LABEL_BYTES_MAX = 63;
const TYPE_AND_CLASS_BYTES = 4;

/**
 * Never throws. Returns undefined for a message that must not be answered, such as a response, which could start a
 * loop.
 */
export function decodeQuery(codec: Codec, message: Buffer): DecodedQuery | undefined {
  if (message.length < HEADER_BYTES || (message[2]! & 0x80) !== 0) return undefined;
  if ((message[2]! & 0x78) !== 0) return { kind: 'invalid', rcode: 'NOTIMP' };
  // Check the counts first, so that the codec never allocates for, or decodes, more than a question and one record.
  const isOneQuestion = message.readUInt16BE(4) === 1 && message.readUInt32BE(6) === 0 && message.readUInt16BE(10) <= 1;
  const questionEnd = isOneQuestion && message.length <= QUERY_BYTES_MAX ? endOfQuestion(message) : undefined;
  if (questionEnd === undefined) return FORMAT_ERROR;
  try {
    const { questions = [], additionals: [opt] = [] } = codec.decode(message);
    if (opt !== undefined && opt.type !== 'OPT') return FORMAT_ERROR;
    const edns = opt && { version: opt.ednsVersion, payloadBytes: opt.udpPayloadSize };
    return { kind: 'query', question: questions[0] as DnsQuestion, questionEnd, edns };
  } catch {
    return FORMAT_ERROR;
  }
}

/** Returns undefined if the question is incomplete or compressed. Responses copy it, so it must be self-contained. */
function endOfQuestion(message: Buffer): number | undefined {
  let at = HEADER_BYTES;
  while (at < message.length && message[at] !== 0) {
    if (message[at]! > LABEL_BYTES_MAX) return undefined;
    at += 1 + message[at]!;
  }
  const end = at + 1 + TYPE_AND_CLASS_BYTES;
  return end <= message.length ? end : undefined;
}
