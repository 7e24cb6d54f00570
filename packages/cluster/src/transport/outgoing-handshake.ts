import { type Address, type Env, NetError } from '@quorate/env';
import { after } from '@quorate/env/async';
import {
  decodeRefusal,
  decodeWelcome,
  encodeHello,
  FrameKind,
  type Hello,
  type RefusalCode,
  type Welcome,
  WireError,
} from '../wire/index.ts';
import { FramedConnection, type FrameListener } from './framed-connection.ts';

export interface OutgoingHandshakeOwner {
  /** The peer has accepted the handshake. The owner must establish the connection. */
  welcomed(dialling: OutgoingHandshake, welcome: Welcome): void;
  /** The attempt has failed. `complaint` is set if the peer was reached but refused, which is worth a warning. */
  failed(dialling: OutgoingHandshake, reason: string, complaint: string | undefined): void;
}

/** One outgoing connection attempt and its handshake, with a timeout. */
export class OutgoingHandshake implements FrameListener {
  readonly framed: FramedConnection;
  readonly #owner: OutgoingHandshakeOwner;
  readonly #timer: Disposable;
  readonly #hello: Hello;
  #helloSent = false;
  #complaint: string | undefined;
  #over = false;
  /** Why the peer has refused the connection, if it has. */
  refusal: RefusalCode | undefined;

  constructor(env: Env, address: Address, hello: Hello, timeoutMs: number, owner: OutgoingHandshakeOwner) {
    this.#owner = owner;
    this.#hello = hello;
    this.framed = new FramedConnection(this, () => this.#connected());
    this.framed.attach(env.net.connect(address, this.framed));
    const late = new Error(`no answer within ${timeoutMs} ms`);
    this.#timer = after(env, timeoutMs, () => this.framed.destroy(late));
  }

  /** Whether the socket has connected and the hello has been sent. */
  get helloSent(): boolean {
    return this.#helloSent;
  }

  /** Aborts the attempt without notifying the owner. */
  abandon(): void {
    this.#finish();
    this.framed.destroy(undefined);
  }

  frame(kind: number, payload: Uint8Array): void {
    if (kind === FrameKind.welcome) {
      const welcome = decodeWelcome(payload);
      this.#finish();
      this.#owner.welcomed(this, welcome);
    } else if (kind === FrameKind.refusal) {
      const { code, message } = decodeRefusal(payload);
      this.refusal = code;
      if (code !== 'duplicate' && code !== 'stopping') this.#complaint = `${code}: ${message}`;
      this.framed.destroy(new Error(`the peer refused the connection (${code})`));
    } else throw new WireError('unexpected', `expected a welcome frame, but got a frame of kind ${kind}`);
  }

  closed(reason: Error | undefined): void {
    if (this.#over) return;
    this.#finish();
    const isDistrust = reason instanceof NetError && reason.code === 'not-trusted';
    if (isDistrust || reason instanceof WireError) this.#complaint = reason.message;
    this.#owner.failed(this, reason?.message ?? 'closed', this.#complaint);
  }

  #connected(): void {
    this.#helloSent = true;
    this.framed.send(FrameKind.hello, encodeHello(this.#hello));
  }

  #finish(): void {
    this.#over = true;
    this.#timer[Symbol.dispose]();
  }
}
