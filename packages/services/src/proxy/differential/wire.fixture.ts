/** Writes and reads HTTP/1.1 on a raw socket, without the parser that the proxy uses. */
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Header, Message } from './script.fixture.ts';

export interface Head {
  readonly startLine: string;
  readonly headers: readonly Header[];
}

export interface Body {
  readonly bytes: string;
  readonly trailers: readonly Header[];
  readonly isComplete: boolean;
}

const linesOf = (headers: readonly Header[]): string =>
  `${headers.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`;

export const headerIn = ({ headers }: Head, name: string): string | undefined =>
  headers.find((header) => header[0].toLowerCase() === name)?.[1];

export class Wire {
  readonly #socket: Socket;
  #received = '';
  #isEnded = false;
  #wake = (): void => {};

  constructor(socket: Socket) {
    this.#socket = socket.setNoDelay();
    // Like curl, this still reads the response after a write has failed.
    const write = socket._write.bind(socket);
    socket._write = (chunk, encoding, done) => write(chunk, encoding, () => done());
    const end = (): void => {
      this.#isEnded = true;
      this.#wake();
    };
    socket.on('end', end).on('error', end).on('close', end);
    socket.on('data', (chunk: Buffer) => {
      this.#received += chunk.toString('latin1');
      this.#wake();
    });
  }

  /** Sends a message, or its part before `breaksAt`. The body is left out if `beforeBody` resolves with false. */
  async send(message: Message, beforeBody?: () => Promise<boolean>): Promise<void> {
    const { startLine, headers, framing, parts, trailers, breaksAt = 1, pausesAt } = message;
    const head = `${startLine}\r\n${linesOf(headers)}`;
    const chunks = parts.map((part, at) => `${part.length.toString(16)}${at === 1 ? ';x=y' : ''}\r\n${part}\r\n`);
    const body = framing === 'chunked' ? `${chunks.join('')}0\r\n${linesOf(trailers)}` : parts.join('');
    const bytes = head + body.slice(0, Math.floor(body.length * breaksAt));
    const pauses = new Set(pausesAt.map((fraction) => Math.floor(fraction * bytes.length)));
    if (message.pausesAfterHead || beforeBody !== undefined) pauses.add(head.length);
    let sent = 0;
    for (const until of [...pauses.add(bytes.length)].sort((a, b) => a - b)) {
      if (sent > 0) await delay(1);
      await new Promise((resolve) => this.#socket.write(bytes.slice(sent, until), 'latin1', resolve));
      sent = until;
      if (sent === head.length && (await beforeBody?.()) === false) return;
    }
  }

  /** Resolves with undefined if the connection ends first. */
  async readHead(): Promise<Head | undefined> {
    const startLine = await this.#readLine();
    const headers = startLine === undefined ? undefined : await this.#readHeaders();
    return headers && { startLine: startLine!, headers };
  }

  async readBody(head: Head, mayEndWithClose: boolean): Promise<Body> {
    if (headerIn(head, 'transfer-encoding') !== undefined) return this.#readChunks();
    const length = Number(headerIn(head, 'content-length') ?? (mayEndWithClose ? Infinity : 0));
    const bytes = await this.#read(length);
    return { bytes, trailers: [], isComplete: bytes.length === length || length === Infinity };
  }

  async #readChunks(): Promise<Body> {
    let bytes = '';
    for (let line = await this.#readLine(); line !== undefined; line = await this.#readLine()) {
      const size = Number.parseInt(line, 16);
      if (size === 0) {
        const trailers = await this.#readHeaders();
        return { bytes, trailers: trailers ?? [], isComplete: trailers !== undefined };
      }
      bytes += await this.#read(size);
      await this.#read(2);
    }
    return { bytes, trailers: [], isComplete: false };
  }

  async #readHeaders(): Promise<Header[] | undefined> {
    const headers: Header[] = [];
    for (let line = await this.#readLine(); line !== ''; line = await this.#readLine()) {
      if (line === undefined) return undefined;
      const colon = line.indexOf(':');
      headers.push([line.slice(0, colon), line.slice(colon + 1).replace(/^[ \t]+/, '')]);
    }
    return headers;
  }

  async #readLine(): Promise<string | undefined> {
    await this.#until(() => this.#received.includes('\r\n'));
    const end = this.#received.indexOf('\r\n');
    return end < 0 ? undefined : (await this.#read(end + 2)).slice(0, end);
  }

  async #read(length: number): Promise<string> {
    await this.#until(() => this.#received.length >= length);
    const bytes = this.#received.slice(0, length);
    this.#received = this.#received.slice(bytes.length);
    return bytes;
  }

  async #until(isReady: () => boolean): Promise<void> {
    while (!isReady() && !this.#isEnded)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
  }
}
