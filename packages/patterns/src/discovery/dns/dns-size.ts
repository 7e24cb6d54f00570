/**
 * The transport of a DNS query, which determines the maximum response size. Sizes assume uncompressed names, as
 * `dns-packet` writes them.
 *
 * UDP allows 512 bytes (RFC 1035, section 4.2.1). EDNS allows more (RFC 6891), capped here at 1,232 to avoid
 * fragmentation (DNS flag day 2020). TCP allows 65,535. Additional records are dropped first, and TC is set only if
 * answers are dropped (RFC 2181, section 9).
 */
import type { DnsQuestion, DnsRecord, DnsReply, ExtendedDnsError } from './dns-records.ts';

export type DnsTransport =
  /** `payloadBytes` is the size advertised in the query's OPT record, if it has one. */
  { readonly kind: 'udp'; readonly payloadBytes?: number } | { readonly kind: 'tcp' };

const HEADER_BYTES = 12;
const RECORD_BYTES = 10;
const QUESTION_BYTES = 4;
const OPT_BYTES = 11;
const OPTION_BYTES = 6;
const UDP_BYTES = 512;
const UDP_BYTES_MAX = 1232;
const TCP_BYTES = 65_535;
const encoder = new TextEncoder();

export function messageBytesMax(transport: DnsTransport): number {
  if (transport.kind === 'tcp') return TCP_BYTES;
  return Math.min(UDP_BYTES_MAX, Math.max(UDP_BYTES, transport.payloadBytes ?? 0));
}

/** Drops records until the response fits the transport. */
export function fitReply(reply: DnsReply, question: DnsQuestion, transport: DnsTransport): DnsReply {
  const withOpt = transport.kind === 'tcp' || transport.payloadBytes !== undefined;
  const fixed =
    HEADER_BYTES + nameBytes(question.name) + QUESTION_BYTES + (withOpt ? optBytes(reply.extendedErrors) : 0);
  let left = messageBytesMax(transport) - fixed - sizeOf(reply.authorities);
  if (sizeOf(reply.answers) + sizeOf(reply.additionals) <= left) return reply;
  const answers: DnsRecord[] = [];
  for (const answer of reply.answers) {
    left -= recordBytes(answer);
    if (left < 0) break;
    answers.push(answer);
  }
  return { ...reply, answers, additionals: [], isTruncated: answers.length < reply.answers.length };
}

/** Returns the encoded size of a response, including the question and, if `withOpt` is set, an OPT record. */
export function replyBytes(reply: DnsReply, question: DnsQuestion, withOpt: boolean): number {
  const records = sizeOf(reply.answers) + sizeOf(reply.authorities) + sizeOf(reply.additionals);
  const opt = withOpt ? optBytes(reply.extendedErrors) : 0;
  return HEADER_BYTES + nameBytes(question.name) + QUESTION_BYTES + records + opt;
}

function optBytes(errors: readonly ExtendedDnsError[]): number {
  return errors.reduce((sum, { text }) => sum + OPTION_BYTES + textBytes(text), OPT_BYTES);
}

function sizeOf(records: readonly DnsRecord[]): number {
  return records.reduce((sum, record) => sum + recordBytes(record), 0);
}

function recordBytes(record: DnsRecord): number {
  return nameBytes(record.name) + RECORD_BYTES + dataBytes(record);
}

function dataBytes(record: DnsRecord): number {
  switch (record.type) {
    case 'A':
      return 4;
    case 'AAAA':
      return 16;
    case 'NS':
    case 'PTR':
    case 'CNAME':
      return nameBytes(record.data);
    case 'SRV':
      return 6 + nameBytes(record.data.target);
    case 'TXT':
      return record.data.reduce((sum, text) => sum + 1 + textBytes(text), 0);
    case 'SOA':
      return nameBytes(record.data.mname) + nameBytes(record.data.rname) + 20;
    case 'HINFO':
      return 2 + textBytes(record.data.cpu) + textBytes(record.data.os);
  }
}

/** Returns the encoded size of a name: a length byte before each label, plus the empty root label. */
function nameBytes(name: string): number {
  const bytes = textBytes(name.endsWith('.') ? name.slice(0, -1) : name);
  return bytes === 0 ? 1 : bytes + 2;
}

export function textBytes(text: string): number {
  return encoder.encode(text).length;
}
