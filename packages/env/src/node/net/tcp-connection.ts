import type { Socket } from 'node:net';
import { type Address, type CallerIdentity, type Connection, type ConnectionHandler, NetError } from '../../net.ts';
import { native } from '../time/native-timers.ts';
import type { Flushable, Turn } from '../time/turn.ts';
import { netError } from './net-errors.ts';

/** Up to this size, copying the queued chunks into one buffer is cheaper than a vectored write. */
const JOIN_MAX_BYTES = 64 * 1024;
/** How long to wait for the peer's FIN after closing. An immediate reset could make the peer lose the last data. */
const LINGER_MS = 1_000;
/**
 * A closing connection with unsent data times out after `STALLED_MS` without progress, or `SENDING_MAX_MS` in total.
 */
const STALLED_MS = 5_000;
const SENDING_MAX_MS = 60_000;

/**
 * A TCP connection. Writes are buffered until the end of the event loop iteration and sent in one system call.
 *
 *     open --close()--> closing (input ignored) --all sent, FIN--> lingering --peer's FIN or LINGER_MS--> closed
 *       |                  |                                                                                ^
 *       |                  +-- no progress for STALLED_MS --------------------------------------------------+
 *       +------------------------------ destroy(), error ---------------------------------------------------+
 */
export class TcpConnection implements Connection, Flushable {
  readonly remote: Address;
  shortage: 'some' | 'most' | undefined;
  caller: CallerIdentity | undefined;
  readonly #socket: Socket;
  readonly #turn: Turn;
  readonly #highWaterBytes: number;
  #handler: ConnectionHandler | undefined;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #inFlush = false;
  #congested = false;
  #closing = false;
  #error: NetError | undefined;
  #linger: ReturnType<typeof setTimeout> | undefined;
  readonly #taken = (): void => this.#onTaken();

  constructor(socket: Socket, remote: Address, turn: Turn, highWaterBytes: number) {
    this.#socket = socket;
    this.remote = remote;
    this.#turn = turn;
    this.#highWaterBytes = highWaterBytes;
  }

  /** Starts delivering events to `handler`. `established` is the event after which an outgoing socket is usable. */
  attach(handler: ConnectionHandler, established: 'connect' | 'secureConnect' = 'connect'): void {
    this.#handler = handler;
    const socket = this.#socket;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 15_000);
    if (socket.connecting) {
      socket.once(established, () => {
        if (!this.#closing && !socket.destroyed) handler.connected?.();
      });
    }
    socket.on('data', (chunk: Uint8Array) => {
      if (!this.#closing) handler.data(chunk);
    });
    socket.on('end', () => this.#onEnd());
    socket.on('error', (cause) => {
      this.#error = netError(`connection with ${this.remote.host}:${this.remote.port}`, cause);
    });
    socket.on('close', () => this.#onClose());
  }

  get bufferedBytes(): number {
    return this.#queuedBytes + this.#socket.writableLength;
  }

  get congested(): boolean {
    return this.#congested;
  }

  write(chunk: Uint8Array): void {
    if (this.#closing || this.#socket.destroyed || chunk.length === 0) return;
    this.#queue.push(chunk);
    this.#queuedBytes += chunk.length;
    if (!this.#congested && this.bufferedBytes > this.#highWaterBytes) this.#congested = true;
    if (this.#inFlush) return;
    this.#inFlush = true;
    this.#turn.flushAtEnd(this);
  }

  flush(): void {
    this.#inFlush = false;
    const chunks = this.#queue;
    if (chunks.length === 0 || this.#socket.destroyed) return;
    const sizeBytes = this.#queuedBytes;
    this.#queue = [];
    this.#queuedBytes = 0;
    // The write callback is only needed to report `drained`.
    const taken = this.#congested ? this.#taken : undefined;
    if (chunks.length === 1) {
      this.#socket.write(chunks[0]!, taken);
    } else if (sizeBytes <= JOIN_MAX_BYTES) {
      this.#socket.write(joined(chunks, sizeBytes), taken);
    } else {
      this.#socket.cork();
      for (let i = 0; i < chunks.length - 1; i++) this.#socket.write(chunks[i]!);
      this.#socket.write(chunks[chunks.length - 1]!, taken);
      this.#socket.uncork();
    }
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  close(): void {
    if (this.#closing || this.#socket.destroyed) return;
    this.#closing = true;
    const socket = this.#socket;
    if (socket.connecting && this.bufferedBytes === 0) {
      socket.destroy();
      return;
    }
    this.flush();
    socket.end(() => this.#destroyAfter(LINGER_MS));
    socket.resume();
    // Use the socket timeout, because only Node.js can see partial progress of a large write and reset it.
    socket.setTimeout(STALLED_MS, () => this.#giveUp());
    this.#destroyAfter(SENDING_MAX_MS, () => this.#giveUp());
  }

  destroy(): void {
    this.#closing = true;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#socket.destroy();
  }

  #destroyAfter(ms: number, act: () => void = () => void this.#socket.destroy()): void {
    if (this.#linger !== undefined) native.clearTimeout(this.#linger);
    if (this.#socket.destroyed) return;
    this.#linger = native.setTimeout(act, ms);
    this.#linger.unref();
  }

  #giveUp(): void {
    const { host, port } = this.remote;
    this.#error ??= new NetError(
      'timed-out',
      `connection with ${host}:${port}: closed with unsent data because the peer is not reading`,
    );
    this.#socket.destroy();
  }

  #onTaken(): void {
    if (!this.#congested || this.bufferedBytes > 0 || this.#closing) return;
    this.#congested = false;
    this.#handler?.drained?.();
  }

  #onEnd(): void {
    if (this.#closing) this.#socket.destroySoon();
    else if (this.#handler?.ended !== undefined) this.#handler.ended();
    else this.close();
    // Both directions have ended, so there is no need to linger.
    if (this.#closing) this.#socket.destroySoon();
  }

  #onClose(): void {
    this.#closing = true;
    if (this.#linger !== undefined) native.clearTimeout(this.#linger);
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.closed(this.#error);
  }
}

function joined(chunks: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  const all = Buffer.allocUnsafe(sizeBytes);
  let at = 0;
  for (let i = 0; i < chunks.length; i++) {
    all.set(chunks[i]!, at);
    at += chunks[i]!.length;
  }
  return all;
}
