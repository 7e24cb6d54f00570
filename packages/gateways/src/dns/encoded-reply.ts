/**
 * A DNS response whose records are encoded once, and then copied into each message in a new random order.
 *
 * Owner names are compressed (RFC 1035, section 4.1.4). An answer points at the question, which also preserves its
 * case, and an additional record points at the target of its SRV record. Additional records are dropped first, and TC
 * is
 * set only if answers are dropped (RFC 2181, section 9).
 */
import type { RandomStream } from '@quorate/env';
import type { DnsRecord, DnsReply, ExtendedDnsError } from '@quorate/patterns/discovery';
import type { Answer, OptAnswer } from 'dns-packet';
import type { Codec } from './codec.ts';
import { HEADER_BYTES, type Query, Rcode, type RcodeName } from './query.ts';

/** The largest UDP response. It avoids IP fragmentation (DNS flag day 2020). */
export const UDP_BYTES_MAX = 1232;

interface EncodedAnswer {
  readonly bytes: Uint8Array;
  /** The address record of an SRV target. Answers with the same target share the object. */
  readonly additional: Additional | undefined;
}

interface Additional {
  readonly bytes: Uint8Array;
  /** The number of the last message that included it. */
  writtenIn: number;
}

const POINTER = 0xc000;
const POINTER_OFFSET_MAX = 0x3fff;
/** The offset of the target in an SRV record: a pointer, the fixed fields, and the priority, weight and port. */
const SRV_TARGET_OFFSET = 2 + 10 + 6;
const EXTENDED_ERROR_OPTION = 15;
const [RESPONSE, AUTHORITATIVE, TRUNCATED] = [0x80, 0x04, 0x02];
/** The opcode and the "recursion desired" flag, which a response repeats. */
const ECHOED_FLAGS = 0x79;

export type ReplyContent = { readonly rcode: RcodeName } & Partial<Omit<DnsReply, 'rcode'>>;

export class EncodedReply {
  readonly rcode: RcodeName;
  /** The number of answers. */
  readonly size: number;
  readonly #flags: number;
  readonly #answers: EncodedAnswer[];
  readonly #authorities: readonly Uint8Array[];
  readonly #opt: Uint8Array;
  /** The size of all records together. */
  readonly #recordBytes: number;
  #messages = 0;

  constructor(codec: Codec, content: ReplyContent) {
    const { rcode, answers = [], authorities = [], additionals = [], extendedErrors = [] } = content;
    const addresses = new Map(additionals.map((each) => [each.name, { bytes: compressed(codec, each), writtenIn: 0 }]));
    this.rcode = rcode;
    this.size = answers.length;
    this.#flags = RESPONSE | (content.isAuthoritative === true ? AUTHORITATIVE : 0);
    this.#answers = answers.map((record) => ({
      bytes: compressed(codec, record),
      additional: record.type === 'SRV' ? addresses.get(record.data.target) : undefined,
    }));
    this.#authorities = authorities.map((record) => codec.answer.encode(record as Answer));
    this.#opt = codec.answer.encode(optRecord(rcode, extendedErrors));
    const parts = [...this.#answers, ...addresses.values()].map(({ bytes }) => bytes);
    this.#recordBytes = [...parts, ...this.#authorities, this.#opt].reduce((sum, { length }) => sum + length, 0);
  }

  /** Returns the response to `query`, which was decoded from `message`, in at most `bytesMax` bytes. */
  write(message: Buffer, { questionEnd, edns }: Query, bytesMax: number, random: Pick<RandomStream, 'below'>): Buffer {
    const out = Buffer.allocUnsafe(Math.min(bytesMax, questionEnd + this.#recordBytes));
    const end = out.length - (edns === undefined ? 0 : this.#opt.length);
    const answers = this.#answers;
    let at = message.copy(out, 0, 0, questionEnd);
    const append = (bytes: Uint8Array): boolean => {
      if (at + bytes.length > end) return false;
      out.set(bytes, at);
      at += bytes.length;
      return true;
    };
    let answerCount = 0;
    // A Fisher-Yates shuffle that stops when the message is full.
    for (; answerCount < answers.length; answerCount++) {
      const drawn = answerCount + random.below(answers.length - answerCount);
      const answer = answers[drawn]!;
      answers[drawn] = answers[answerCount]!;
      answers[answerCount] = answer;
      if (!append(answer.bytes)) break;
    }
    let authorityCount = 0;
    for (const record of this.#authorities) if (append(record)) authorityCount += 1;
    let additionalCount = 0;
    this.#messages += 1;
    for (let i = 0, target = questionEnd + SRV_TARGET_OFFSET; i < answerCount && target <= POINTER_OFFSET_MAX; i++) {
      const { bytes, additional } = answers[i]!;
      if (additional !== undefined && additional.writtenIn !== this.#messages && append(additional.bytes)) {
        out.writeUInt16BE(POINTER | target, at - additional.bytes.length);
        additional.writtenIn = this.#messages;
        additionalCount += 1;
      }
      target += bytes.length;
    }
    if (edns !== undefined) {
      out.set(this.#opt, at);
      at += this.#opt.length;
      additionalCount += 1;
    }
    out[2] = (message[2]! & ECHOED_FLAGS) | this.#flags | (answerCount < answers.length ? TRUNCATED : 0);
    out[3] = Rcode[this.rcode] & 0x0f;
    out.writeUInt16BE(answerCount, 6);
    out.writeUInt16BE(authorityCount, 8);
    out.writeUInt16BE(additionalCount, 10);
    return out.subarray(0, at);
  }
}

/** Returns a response that consists of a header, for a message whose question cannot be trusted. */
export function headerOnly(message: Buffer, rcode: RcodeName): Buffer {
  const out = Buffer.alloc(HEADER_BYTES);
  out.set([message[0]!, message[1]!, (message[2]! & ECHOED_FLAGS) | RESPONSE, Rcode[rcode]]);
  return out;
}

/** Encodes a record whose name is a pointer to the question. */
function compressed(codec: Codec, record: DnsRecord): Uint8Array {
  const atRoot = codec.answer.encode({ ...record, name: '.' } as Answer);
  const bytes = new Uint8Array(atRoot.length + 1);
  bytes.set(atRoot, 1);
  bytes.set([POINTER >> 8, HEADER_BYTES]);
  return bytes;
}

function optRecord(rcode: RcodeName, errors: readonly ExtendedDnsError[]): OptAnswer {
  const options = errors.map(({ code }) => ({ code: EXTENDED_ERROR_OPTION, data: Buffer.of(0, code) }));
  return {
    type: 'OPT',
    name: '.',
    udpPayloadSize: UDP_BYTES_MAX,
    extendedRcode: Rcode[rcode] >> 4,
    options,
  } as OptAnswer;
}
