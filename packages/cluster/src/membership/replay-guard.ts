/**
 * Lets each packet count once, and for nobody but the run of the process that it was meant for: whoever records packets and sends them again, at once or next year,
 * changes nothing. Needs no clock that is right.
 *
 * Each run of a process has a number drawn by lot. A packet names the run of who gets it, that of who sends it, and how many that one has sent. Who does not know
 * yet, or not any more, with which run it speaks, is told, and sends again what got no answer: one more packet at the first contact.
 */
import type { RandomStream } from '@quorate/env';
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readName } from './swim-codec.ts';

/** No packet without these begins with it. */
const VERSION = 2;
/** `VERSION`, and numbers of 48 bits in seven bytes each. The sender's name comes on top. */
const NUMBERS_BYTES = 1 + 3 * 7;
/** Packets of one sender that may overtake each other. */
const RECENT = 32;
/** Others that are remembered. With one more all are forgotten, and this run takes another number. */
const RUNS_MAX = 20_000;
/** To somebody from whom nothing has come since. */
const UNANSWERED_MAX = 8;

interface Heard {
  /** Counts up to this one are not taken any more. */
  floor: number;
  readonly recent: number[];
}

interface Partner {
  /** 0 as long as it is not known. */
  run: number;
  readonly unanswered: Uint8Array[];
}

export class ReplayGuard {
  readonly #self: string;
  readonly #random: RandomStream;
  readonly #send: (to: string, packet: Uint8Array) => void;
  readonly #answeredAs: ((name: string) => void) | undefined;
  /** By the run of who sends. */
  readonly #heard: Map<number, Heard> = new Map();
  readonly #partners: Map<string, Partner> = new Map();
  #run: number;
  #count = 0;

  /** `send` seals a packet and lets it go. `answeredAs` hears the name of one that was asked by another, as a seed may be: what it was sent then has not counted. */
  constructor(
    self: string,
    random: RandomStream,
    send: (to: string, packet: Uint8Array) => void,
    answeredAs?: (name: string) => void,
  ) {
    this.#answeredAs = answeredAs;
    this.#self = self;
    this.#random = random;
    this.#send = send;
    this.#run = this.#drawn();
  }

  static overheadBytes(self: string): number {
    return NUMBERS_BYTES + 2 + new TextEncoder().encode(self).length;
  }

  send(to: string, packet: Uint8Array): void {
    const partner = this.#partner(to);
    if (partner.unanswered.length === UNANSWERED_MAX) partner.unanswered.shift();
    partner.unanswered.push(packet);
    this.#send(to, this.#wrapped(partner.run, packet));
  }

  /** What a packet holds; undefined when it must not count, or holds nothing. Throws `BytesError` for what no member has written. */
  receive(wrapped: Uint8Array): Uint8Array | undefined {
    const reader = new ByteReader(wrapped);
    if (reader.u8() !== VERSION) return undefined;
    const to = reader.uint();
    const run = reader.uint();
    const count = reader.uint();
    const from = readName(reader);
    if (to !== this.#run) {
      this.#send(from, this.#wrapped(run, new Uint8Array(0)));
      return undefined;
    }
    if (!this.#isFirst(run, count)) return undefined;
    const partner = this.#partner(from);
    const unanswered = partner.unanswered.splice(0);
    if (partner.run !== run) {
      partner.run = run;
      for (const packet of unanswered) this.#send(from, this.#wrapped(run, packet));
      if (unanswered.length === 0 && reader.remaining === 0 && from !== this.#self) this.#answeredAs?.(from);
    }
    const packet = reader.rest();
    return packet.length === 0 ? undefined : packet;
  }

  #wrapped(run: number, packet: Uint8Array): Uint8Array {
    this.#count += 1;
    const writer = new ByteWriter(NUMBERS_BYTES + this.#self.length + packet.length + 8);
    writer.u8(VERSION);
    writer.uint(run);
    writer.uint(this.#run);
    writer.uint(this.#count);
    writer.text(this.#self);
    writer.raw(packet);
    return writer.take();
  }

  #isFirst(run: number, count: number): boolean {
    const heard = this.#heard.get(run) ?? this.#begin(run);
    const { recent } = heard;
    if (count <= heard.floor || recent.includes(count)) return false;
    recent.push(count);
    if (recent.length <= RECENT) return true;
    const least = Math.min(...recent);
    recent.splice(recent.indexOf(least), 1);
    heard.floor = least;
    return true;
  }

  #begin(run: number): Heard {
    if (this.#heard.size >= RUNS_MAX) {
      this.#heard.clear();
      this.#run = this.#drawn();
    }
    const heard: Heard = { floor: 0, recent: [] };
    this.#heard.set(run, heard);
    return heard;
  }

  #partner(name: string): Partner {
    const found = this.#partners.get(name);
    if (found !== undefined) return found;
    // Whoever is forgotten tells again who it is.
    if (this.#partners.size >= RUNS_MAX) this.#partners.clear();
    const made: Partner = { run: 0, unanswered: [] };
    this.#partners.set(name, made);
    return made;
  }

  #drawn(): number {
    return 1 + this.#random.below(2 ** 48 - 1);
  }
}
