/**
 * The load generator's gRPC client. `node:http2` spends more CPU on a call than the servers under test do, and shares
 * their cores, so a benchmark on it would mostly measure the client.
 *
 * This client writes HTTP/2 frames itself and decodes no headers. A call has succeeded if it received a message, so
 * errors have no status. Use `GrpcClient` for anything but load.
 */
import type { Socket } from 'node:net';
import type { Address } from '@quorate/env';
import type { Credentials } from '@quorate/env/node';
import { frame, MessageAssembler } from '@quorate/gateways/etcd/grpc';
import { dial, type MethodRef } from './grpc-client.ts';

const Type = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goaway: 7, windowUpdate: 8 } as const;
const Flag = { endStream: 1, ack: 1, endHeaders: 4 } as const;
const HEAD_BYTES = 9;
const FRAME_MAX_BYTES = 16_384;
const DEFAULT_WINDOW_BYTES = 65_535;
/** The receive window. That of a stream is never replenished, which limits a response to this size. */
const WINDOW_BYTES = 2 ** 30;
const INITIAL_WINDOW_SETTING = 4;
const CANCEL = 8;

interface Call {
  readonly id: number;
  readonly assembler: MessageAssembler;
  readonly message: (bytes: Uint8Array) => void;
  readonly ended: () => void;
  /** The bytes sent, minus the server's window updates. */
  usedBytes: number;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** A connection that sends load to etcd or Quorate. */
export class LoadClient {
  readonly #socket: Socket;
  readonly #fixedHeaders: readonly string[];
  readonly #calls = new Map<number, Call>();
  /** Messages that are waiting for a flow-control window. */
  readonly #unsent: { readonly call: Call; bytes: Buffer; readonly isLast: boolean }[] = [];
  /** HPACK's dynamic table, newest first. The few headers of a benchmark never fill it. */
  readonly #table: string[] = [];
  #output: Uint8Array[] = [];
  #input: Buffer = Buffer.alloc(0);
  #nextId = 1;
  #sendWindow = DEFAULT_WINDOW_BYTES;
  #streamWindow = DEFAULT_WINDOW_BYTES;
  #receivedBytes = 0;

  static async connect(address: Address, credentials?: Credentials): Promise<LoadClient> {
    return new LoadClient(await dial(address, credentials), credentials === undefined ? 'http' : 'https');
  }

  private constructor(socket: Socket, scheme: string) {
    this.#socket = socket;
    this.#fixedHeaders = [
      ':method POST',
      `:scheme ${scheme}`,
      ':authority localhost',
      'content-type application/grpc',
      'te trailers',
    ];
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', () => {});
    socket.on('close', () => {
      for (const call of this.#calls.values()) this.#end(call);
    });
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    this.#write(Type.settings, 0, 0, Buffer.concat([Buffer.of(0, INITIAL_WINDOW_SETTING), uint32(WINDOW_BYTES)]));
    this.#write(Type.windowUpdate, 0, 0, uint32(WINDOW_BYTES));
  }

  unary<Q, A>(method: MethodRef<Q, A>, request: Q): Promise<A> {
    return new Promise((resolve, reject) => {
      let response: A | undefined;
      const call = this.#open(
        method.path,
        (bytes) => {
          response = method.response.decode(bytes);
        },
        () => (response === undefined ? reject(new Error(`${method.path} failed`)) : resolve(response)),
      );
      this.#send(call, frame(method.request, request), true);
    });
  }

  stream<Q, A>(
    method: MethodRef<Q, A>,
    listener: { message(response: A): void; ended(): void },
  ): { send(request: Q): void; cancel(): void } {
    const call = this.#open(method.path, (bytes) => listener.message(method.response.decode(bytes)), listener.ended);
    return {
      send: (request) => this.#send(call, frame(method.request, request), false),
      cancel: () => this.#calls.delete(call.id) && this.#write(Type.reset, 0, call.id, uint32(CANCEL)),
    };
  }

  close(): void {
    this.#socket.destroy();
  }

  #open(path: string, message: Call['message'], ended: Call['ended']): Call {
    if (this.#socket.destroyed) throw new Error('the connection to the server is closed');
    const call = { id: this.#nextId, assembler: new MessageAssembler(WINDOW_BYTES), message, ended, usedBytes: 0 };
    this.#nextId += 2;
    this.#calls.set(call.id, call);
    const block: number[] = [];
    this.#addHeader(block, `:path ${path}`);
    for (const header of this.#fixedHeaders) this.#addHeader(block, header);
    this.#write(Type.headers, Flag.endHeaders, call.id, Buffer.from(block));
    return call;
  }

  /** Adds a header as a literal the first time, and as an index from then on (RFC 7541, sections 6.1 and 6.2.1). */
  #addHeader(block: number[], header: string): void {
    const index = this.#table.indexOf(header);
    if (index >= 0) {
      block.push(0x80 | (62 + index));
      return;
    }
    this.#table.unshift(header);
    block.push(0x40);
    for (const text of header.split(' ')) block.push(text.length, ...Buffer.from(text));
  }

  #send(call: Call, bytes: Buffer, isLast: boolean): void {
    this.#unsent.push({ call, bytes, isLast });
    this.#sendWaiting();
  }

  #sendWaiting(): void {
    for (let next = this.#unsent[0]; next !== undefined; next = this.#unsent[0]) {
      const { call, bytes, isLast } = next;
      if (this.#calls.has(call.id)) {
        const size = Math.min(bytes.length, FRAME_MAX_BYTES, this.#sendWindow, this.#streamWindow - call.usedBytes);
        if (size <= 0) return;
        this.#sendWindow -= size;
        call.usedBytes += size;
        const isWhole = size === bytes.length;
        this.#write(
          Type.data,
          isWhole && isLast ? Flag.endStream : 0,
          call.id,
          isWhole ? bytes : bytes.subarray(0, size),
        );
        if (!isWhole) {
          next.bytes = bytes.subarray(size);
          continue;
        }
      }
      this.#unsent.shift();
    }
  }

  /** Queues a frame. The frames of one event loop iteration are written together. */
  #write(type: number, flags: number, id: number, payload: Uint8Array): void {
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head.writeUInt32BE(payload.length * 256 + type);
    head[4] = flags;
    head.writeUInt32BE(id, 5);
    if (this.#output.push(head, payload) > 2) return;
    setImmediate(() => {
      this.#socket.write(Buffer.concat(this.#output));
      this.#output = [];
    });
  }

  #receive(chunk: Buffer): void {
    const input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    let at = 0;
    while (at + HEAD_BYTES <= input.length) {
      const end = at + HEAD_BYTES + input.readUIntBE(at, 3);
      if (end > input.length) break;
      this.#handle(input[at + 3]!, input[at + 4]!, input.readUInt32BE(at + 5), input.subarray(at + HEAD_BYTES, end));
      at = end;
    }
    this.#input = input.subarray(at);
    this.#sendWaiting();
  }

  #handle(type: number, flags: number, id: number, payload: Buffer): void {
    const call = this.#calls.get(id);
    switch (type) {
      case Type.data:
        this.#replenish(payload.length);
        call?.assembler.push(payload, call.message);
        return;
      case Type.headers:
      case Type.reset:
        if (call !== undefined && (type === Type.reset || flags & Flag.endStream)) this.#end(call);
        return;
      case Type.windowUpdate:
        if (id === 0) this.#sendWindow += payload.readUInt32BE();
        else if (call !== undefined) call.usedBytes -= payload.readUInt32BE();
        return;
      case Type.settings:
        if (flags !== Flag.ack) this.#applySettings(payload);
        return;
      case Type.ping:
        if (flags !== Flag.ack) this.#write(Type.ping, Flag.ack, 0, payload);
        return;
      case Type.goaway:
        this.close();
    }
  }

  #replenish(bytes: number): void {
    this.#receivedBytes += bytes;
    if (this.#receivedBytes < WINDOW_BYTES / 2) return;
    this.#write(Type.windowUpdate, 0, 0, uint32(this.#receivedBytes));
    this.#receivedBytes = 0;
  }

  #applySettings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) === INITIAL_WINDOW_SETTING) this.#streamWindow = payload.readUInt32BE(at + 2);
    }
    this.#write(Type.settings, Flag.ack, 0, Buffer.alloc(0));
  }

  #end(call: Call): void {
    this.#calls.delete(call.id);
    call.ended();
  }
}
