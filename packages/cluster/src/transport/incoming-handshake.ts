import type { Connection, Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import {
  decodeHello,
  encodeRefusal,
  FrameKind,
  type Hello,
  type Refusal,
  type RefusalCode,
  WireError,
} from '../wire/index.ts';
import { FramedConnection, type FrameListener } from './framed-connection.ts';

export interface IncomingHandshakeOwner {
  /** Validates a hello. Returns the refusal, or `undefined` to accept it. */
  judge(hello: Hello, framed: FramedConnection): Refusal | undefined;
  /** The hello was accepted. The owner establishes the connection, or may still refuse it. */
  greeted(hello: Hello, framed: FramedConnection): void;
  /** The handshake has ended, successfully or not. `complaint` is set if the failure is worth logging. */
  over(greeting: IncomingHandshake, complaint: string | undefined): void;
}

/** The accepting side of a handshake. Waits for one `hello`, with a timeout. */
export class IncomingHandshake implements FrameListener {
  readonly framed: FramedConnection = new FramedConnection(this);
  readonly #owner: IncomingHandshakeOwner;
  readonly #timer: Disposable;
  #over = false;

  constructor(env: Env, connection: Connection, timeoutMs: number, owner: IncomingHandshakeOwner) {
    this.#owner = owner;
    this.framed.attach(connection);
    this.#timer = after(env, timeoutMs, () => this.framed.destroy(undefined));
  }

  frame(kind: number, payload: Uint8Array): void {
    if (kind !== FrameKind.hello)
      throw new WireError('unexpected', `expected a hello frame first, but got a frame of kind ${kind}`);
    const hello = decodeHello(payload);
    const refusal = 'code' in hello ? hello : this.#owner.judge(hello, this.framed);
    if (refusal !== undefined) {
      this.#finish(`${refusal.code}: ${refusal.message}`);
      refuse(this.framed, refusal.code, refusal.message);
    } else if (!('code' in hello)) {
      this.#finish(undefined);
      this.#owner.greeted(hello, this.framed);
    }
  }

  closed(reason: Error | undefined): void {
    this.#finish(reason instanceof WireError ? reason.message : undefined);
  }

  #finish(complaint: string | undefined): void {
    if (this.#over) return;
    this.#over = true;
    this.#timer[Symbol.dispose]();
    this.#owner.over(this, complaint);
  }
}

/** Sends a refusal and closes. */
export function refuse(framed: FramedConnection, code: RefusalCode, message: string): void {
  framed.finish(FrameKind.refusal, encodeRefusal({ code, message }), undefined);
}
