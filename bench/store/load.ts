/**
 * A low-overhead load generator for the Redis protocol. Requests are encoded in advance, and replies are counted by
 * line.
 */
import { connect, type Socket } from 'node:net';
import type { Servers } from './servers.ts';

const CLIENTS = 50;
const KEY_DIGITS = 7;
/** Placeholder for a key's number in the encoded request. */
const NUMBER = '#'.repeat(KEY_DIGITS);
const LINE_END = 10;
const MINUS = 0x2d;
/** The start of Quorate's error reply for a write that was applied locally but not yet confirmed by a second node. */
const UNCONFIRMED = '-ERR 1 of 2 ';

export interface Load {
  /** The command and its arguments, with `KEY` in place of the key. */
  readonly operation: readonly string[];
  /** The number of operations sent in one batch. */
  readonly pipeline: number;
  /** An extra command to send after each operation or after each batch. */
  readonly wait?: { readonly words: readonly string[]; readonly after: 'each' | 'all' } | undefined;
}

export interface Rate {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU microseconds per operation, summed over all servers. */
  readonly cpuMicros: number;
  /** Writes that timed out waiting for a second node's confirmation. */
  readonly unconfirmed: number;
}

export const KEY: string = `key:${NUMBER}`;

/** Runs the load until `isOver` returns true. `keyOf` returns the number of the next key. */
export async function drive(
  servers: Servers,
  load: Load,
  keyOf: () => number,
  isOver: (operations: number, ms: number) => boolean,
): Promise<Rate> {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => Client.connect(servers.port, load)));
  const times: number[] = [];
  let operations = 0;
  const [startedAt, cpu] = [performance.now(), servers.cpuMicros];
  await Promise.all(
    clients.map(async (client) => {
      while (!isOver(operations, performance.now() - startedAt)) {
        operations += load.pipeline;
        const sentAt = performance.now();
        await client.send(keyOf);
        times.push(performance.now() - sentAt);
      }
    }),
  );
  const seconds = (performance.now() - startedAt) / 1000;
  const cpuMicros = (servers.cpuMicros - cpu) / operations;
  const unconfirmed = clients.reduce((sum, client) => sum + client.unconfirmed, 0);
  for (const client of clients) client.close();
  times.sort((a, b) => a - b);
  const at = (share: number): number => times[Math.floor(times.length * share)]!;
  return { perSecond: operations / seconds, p50Ms: at(0.5), p99Ms: at(0.99), cpuMicros, unconfirmed };
}

class Client {
  readonly #socket: Socket;
  readonly #request: Buffer;
  readonly #numbersAt: readonly number[];
  readonly #answerLines: number;
  unconfirmed = 0;
  #missing = 0;
  #answered: () => void = () => {};
  #failed: (reason: Error) => void = () => {};

  private constructor(socket: Socket, { operation, pipeline, wait }: Load) {
    const waiting = wait === undefined ? [] : [wait.words];
    const each = wait?.after === 'each' ? [operation, ...waiting] : [operation];
    const all = Array.from({ length: pipeline }, () => each).flat();
    if (wait?.after === 'all') all.push(...waiting);
    this.#socket = socket;
    const request = all.map(encoded).join('');
    this.#request = Buffer.from(request, 'latin1');
    this.#numbersAt = [...request.matchAll(new RegExp(NUMBER, 'g'))].map(({ index }) => index);
    this.#answerLines = all.reduce((sum, [name]) => sum + (name === 'GET' ? 2 : 1), 0);
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', (error) => this.#failed(error));
    socket.on('close', () => this.#failed(new Error('the server closed the connection')));
  }

  static connect(port: number, load: Load): Promise<Client> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: '127.0.0.1', noDelay: true }, () => resolve(new Client(socket, load)));
      socket.once('error', reject);
    });
  }

  send(keyOf: () => number): Promise<void> {
    for (const at of this.#numbersAt)
      for (let digit = KEY_DIGITS - 1, number = keyOf(); digit >= 0; digit--, number = Math.floor(number / 10))
        this.#request[at + digit] = 48 + (number % 10);
    this.#missing = this.#answerLines;
    this.#socket.write(this.#request);
    return new Promise((resolve, reject) => {
      this.#answered = resolve;
      this.#failed = reject;
    });
  }

  close(): void {
    this.#failed = () => {};
    this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; at = chunk.indexOf(LINE_END, at) + 1 || chunk.length) {
      // A minus sign in either position marks an error (`-ERR`) or a missing value (`$-1`).
      if (chunk[at] !== MINUS && chunk[at + 1] !== MINUS) continue;
      if (chunk.toString('latin1', at, at + UNCONFIRMED.length) === UNCONFIRMED) this.unconfirmed += 1;
      else return this.#failed(new Error(`unexpected reply: ${chunk.toString('latin1', at, at + 200)}`));
    }
    for (let at = chunk.indexOf(LINE_END); at >= 0; at = chunk.indexOf(LINE_END, at + 1)) this.#missing -= 1;
    if (this.#missing === 0) this.#answered();
  }
}

const encoded = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
