/** A client for the inspection requests that a process serves on its data port. */
import type { Address, Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { formatAddress } from '../../protocol/addresses.ts';
import { CoreError } from '../../protocol/errors.ts';
import { ClientFrame } from '../../protocol/operations.ts';
import type { FramedConnection, FrameListener } from '../../transport/framed-connection.ts';
import { OutgoingHandshake } from '../../transport/outgoing-handshake.ts';
import { FRUGAL_MEMORY, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN, type Welcome, WireError } from '../../wire/index.ts';
import type { InspectionRequest, InspectionResponses } from './protocol.ts';

interface PendingRequest {
  resolve(answer: unknown): void;
  reject(error: Error): void;
}

/** A process is listening on the data port but the handshake failed, for example because the keys differ. */
export class DataHandshakeError extends CoreError {
  readonly reason = 'handshake-refused';
}

export class DataClient implements Disposable {
  readonly #env: Env;
  readonly #address: string;
  readonly #framed: FramedConnection;
  readonly #timeoutMs: number;
  readonly #waiting: PendingRequest[] = [];

  private constructor(env: Env, address: string, timeoutMs: number, framed: FramedConnection, welcome: Welcome) {
    this.#env = env;
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#framed = framed;
    framed.establish(this.#listener(), welcome.frameBytesMax, FRUGAL_MEMORY);
  }

  /** Rejects with `CoreError` if the process does not respond in time or refuses the connection. */
  static connect(env: Env, address: Address, timeoutMs: number = 2000): Promise<DataClient> {
    const name = formatAddress(address);
    const hello = {
      role: 'client',
      clientId: 'operator',
      clusterId: 0,
      versionMin: PROTOCOL_VERSION_MIN,
      versionMax: PROTOCOL_VERSION,
    } as const;
    return new Promise((resolve, reject) => {
      new OutgoingHandshake(env, address, hello, timeoutMs, {
        welcomed: ({ framed }, welcome) => resolve(new DataClient(env, name, timeoutMs, framed, welcome)),
        failed: (_dialling, reason, complaint) =>
          reject(
            complaint === undefined
              ? new CoreError('unavailable', `${name}: ${reason}`)
              : new DataHandshakeError('unavailable', `${name}: ${complaint}`),
          ),
      });
    });
  }

  /** Sends a request. Rejects with `CoreError`. */
  ask<Q extends InspectionRequest>(question: Q): Promise<InspectionResponses[Q['ask']]> {
    return new Promise((resolve, reject) => {
      const late = Instant.add(this.#env.clock.monotonic(), this.#timeoutMs);
      const timer = this.#env.timers.at(late, () => this.#end(`no answer within ${this.#timeoutMs} ms`));
      const over = <T>(then: (value: T) => void): ((value: T) => void) => {
        return (value) => {
          timer[Symbol.dispose]();
          then(value);
        };
      };
      this.#waiting.push({
        resolve: over((answer) => resolve(answer as InspectionResponses[Q['ask']])),
        reject: over(reject),
      });
      this.#framed.send(ClientFrame.question, new TextEncoder().encode(JSON.stringify(question)));
    });
  }

  [Symbol.dispose](): void {
    this.#end('the connection was closed');
  }

  #listener(): FrameListener {
    return {
      frame: (kind, payload) => {
        if (kind !== ClientFrame.answer) return;
        const waiting = this.#waiting.shift();
        if (waiting === undefined) throw new WireError('unexpected', 'unexpected response without a request');
        const said = JSON.parse(new TextDecoder().decode(payload)) as {
          readonly answer?: unknown;
          readonly error?: string;
        };
        if (said.error === undefined) waiting.resolve(said.answer);
        else waiting.reject(new CoreError('invalid-request', said.error));
      },
      closed: (reason) => this.#fail(reason?.message ?? 'the connection was closed'),
    };
  }

  #end(reason: string): void {
    this.#fail(reason);
    this.#framed.destroy(undefined);
  }

  #fail(reason: string): void {
    for (const { reject } of this.#waiting.splice(0))
      reject(new CoreError('unavailable', `${this.#address}: ${reason}`));
  }
}
