/**
 * Rejects replayed membership packets, without relying on clocks.
 *
 * Each run of a process draws a random number. A packet carries the recipient's number, the sender's number and a
 * counter. A sender that uses an unknown or outdated recipient number is told the current one, and resends its
 * unanswered packets. That costs one extra packet on first contact.
 */
import type { RandomStream } from '@quorate/env';
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readName } from './swim-codec.ts';

/** The first byte of a guarded packet. Unguarded packets never start with it. */
const VERSION = 2;
/** `VERSION` and three 48-bit numbers of up to seven bytes each. The sender's name follows. */
const NUMBERS_BYTES = 1 + 3 * 7;
/** The number of packets from one sender that may arrive out of order. */
const RECENT = 32;
/** Maximum number of senders tracked. Beyond it all are forgotten, and this run draws a new number. */
const RUNS_MAX = 20_000;
/** Maximum number of packets kept for resending to a peer that has not responded. */
const UNANSWERED_MAX = 8;

interface Heard {
  /** Counters up to this value are rejected. */
  floor: number;
  readonly recent: number[];
}

interface Partner {
  /** The peer's run number, or 0 while it is unknown. */
  run: number;
  readonly unanswered: Uint8Array[];
}

export class ReplayGuard {
  readonly #self: string;
  readonly #random: RandomStream;
  readonly #send: (to: string, packet: Uint8Array) => void;
  readonly #answeredAs: ((name: string) => void) | undefined;
  /** The counters seen, by the sender's run number. */
  readonly #heard: Map<number, Heard> = new Map();
  readonly #partners: Map<string, Partner> = new Map();
  #run: number;
  #count = 0;

  /**
   * `send` seals and sends a packet. `answeredAs` receives the real name of a peer that was contacted under another
   * one, as a seed may be; the packets sent to it were not accepted.
   */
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

  /**
   * Returns the packet's content, or `undefined` if it is rejected or empty. Throws `BytesError` if it is malformed.
   */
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
    // A forgotten peer sends its run number again.
    if (this.#partners.size >= RUNS_MAX) this.#partners.clear();
    const made: Partner = { run: 0, unanswered: [] };
    this.#partners.set(name, made);
    return made;
  }

  #drawn(): number {
    return 1 + this.#random.below(2 ** 48 - 1);
  }
}
