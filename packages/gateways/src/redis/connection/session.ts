/**
 * The flow control of one connection. It runs commands in order, and stops reading when the client gets too far ahead.
 *
 * `#advance` is the only loop. Every event updates the state and then calls it.
 */

import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Connection, ConnectionHandler } from '@quorate/env';
import { nextTurn } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { Login } from '../auth/login.ts';
import type { GatewayContext } from '../context.ts';
import { encodeReply } from '../resp/encoder.ts';
import { ErrorReply, isPending, type Reply, toErrorReply } from '../resp/reply.ts';
import { ProtocolError, RequestReader } from '../resp/request-reader.ts';
import { waitWhile } from '../timing.ts';
import type { Attempt } from './blocked-clients.ts';
import { ClientState, type SessionControl } from './client-state.ts';
import { CommandQueue } from './command-queue.ts';
import { Dispatcher, type Request, toRequest } from './dispatcher.ts';
import { COMMAND_BYTES_MAX, PENDING_REPLIES_MAX, SMALL_COMMAND_BYTES_MAX, UNREAD_MESSAGE_BYTES_MAX } from './limits.ts';
import { ReplyQueue } from './reply-queue.ts';
import type { Result } from './transaction.ts';

/** A pipeline yields to other clients after running for this long. */
const TIME_SLICE_MS = 10;
const NO_HTTP = 'ERR Protocol error: this port speaks Redis, not HTTP';
const EMPTY: Uint8Array = new Uint8Array(0);
/** Ends a blocked command without a reply. It has not timed out, so the client should send it again. */
const NO_REPLY: Reply = [];

/** Whether the next command may run. */
type Phase =
  | { readonly kind: 'ready' }
  /** Waiting for a command or a precondition. `onClose` is what happens to queued commands if the socket closes. */
  | { readonly kind: 'waiting'; readonly onClose: 'continue' | 'drop' }
  /** In a command such as `BLPOP`, which may never finish. */
  | { readonly kind: 'blocked'; cancel(): void }
  /** No more commands run. The connection closes after the pending replies. */
  | { readonly kind: 'closing' };

/** Whether more input can arrive. */
type Input =
  | { readonly kind: 'open' }
  /** The client has half-closed the connection, and may still be reading. */
  | { readonly kind: 'ended' }
  /** Malformed input. The error is sent after the replies of the commands before it. */
  | { readonly kind: 'failed'; readonly error: ErrorReply }
  /** The socket is closed in both directions. */
  | { readonly kind: 'closed' };

const READY: Phase = { kind: 'ready' };

export interface SessionOptions {
  readonly id: number;
  readonly login: Login;
  /** Called when the socket has closed and no more commands will run. It can be called more than once. */
  readonly onClosed: () => void;
}

export class Session implements ConnectionHandler, SessionControl {
  readonly client: ClientState;
  /** This connection's part of the gateway's budget for incoming commands. */
  inputBytes = 0;
  readonly #connection: Connection;
  readonly #gateway: GatewayContext;
  readonly #onClosed: () => void;
  readonly #commands: CommandQueue;
  readonly #dispatcher: Dispatcher;
  readonly #replies: ReplyQueue;
  #phase: Phase = READY;
  #input: Input = { kind: 'open' };
  /** Commands can cause events, and `#advance` must not be re-entered. */
  #isAdvancing = false;
  /** The time spent running commands since the session last received input or yielded. */
  #busyMs = 0;

  constructor(connection: Connection, gateway: GatewayContext, { id, login, onClosed }: SessionOptions) {
    const { host, port } = connection.remote;
    this.client = new ClientState(gateway, this, { id, address: `${host}:${port}`, login });
    this.#connection = connection;
    this.#gateway = gateway;
    this.#onClosed = onClosed;
    this.#dispatcher = new Dispatcher(this.client, host);
    this.#replies = new ReplyQueue(connection);
    const bytesMax = (): number =>
      login.denial === undefined
        ? Math.min(COMMAND_BYTES_MAX, SMALL_COMMAND_BYTES_MAX + gateway.freeBytes)
        : SMALL_COMMAND_BYTES_MAX;
    // An earlier command may be the login that raises the size limit.
    const mustWait = (): boolean =>
      login.denial !== undefined && (this.#commands.length > 0 || this.#phase.kind === 'waiting');
    this.#commands = new CommandQueue(new RequestReader(bytesMax, mustWait));
    if (!login.isLoading) return;
    connection.pause();
    const loaded = waitWhile(gateway.env, () => login.isLoading && this.#phase.kind !== 'closing');
    this.holdUntil(loaded, 'drop');
  }

  get pendingReplies(): number {
    return this.#replies.length;
  }

  get outputBytes(): number {
    return this.#replies.bytes;
  }

  data(chunk: Uint8Array): void {
    if (this.#input.kind === 'failed') return;
    this.#busyMs = 0;
    try {
      this.#commands.feed(chunk);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      return this.#fail(error.message);
    }
    this.#advance();
    if (this.inputBytes > SMALL_COMMAND_BYTES_MAX && this.#gateway.freeBytes === 0)
      this.#fail(`the node has no room for this command: ${RETRY_HINTS['temporarily-unavailable']} later`);
  }

  drained(): void {
    this.#advance();
  }

  ended(): void {
    if (this.#input.kind === 'open') this.#input = { kind: 'ended' };
    this.#advance();
  }

  closed(): void {
    this.#input = { kind: 'closed' };
    this.#advance();
  }

  /** Stops running commands, and closes the connection after the pending replies. */
  disconnect(): void {
    this.#stop();
    this.#advance();
  }

  /** Sends a message that is not the reply to a command. */
  push(reply: Reply): void {
    if (this.outputBytes > UNREAD_MESSAGE_BYTES_MAX) {
      this.#gateway.env.log.warn('redis port: disconnecting a subscriber that is not reading its messages', {
        from: this.client.address,
      });
      return this.#connection.destroy();
    }
    const chunks = this.#encode(reply, this.client.version);
    if (this.#phase.kind === 'blocked') this.#replies.addBeforeBlocked(chunks);
    else this.#replies.add(chunks);
  }

  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, timeoutReply: Reply): Promise<Reply> {
    const guarded = this.#dispatcher.guardAttempt(keys, attempt);
    const { reply, end } = this.#gateway.blocked.wait(keys, guarded, timeoutMs, timeoutReply);
    this.#suspend({ kind: 'blocked', cancel: () => end(this.#input.kind === 'open' ? NO_REPLY : timeoutReply) }, reply);
    return reply;
  }

  holdUntil(done: Promise<unknown>, onClose: 'continue' | 'drop'): void {
    this.#suspend({ kind: 'waiting', onClose }, done);
  }

  #suspend(phase: Phase, done: Promise<unknown>): void {
    if (this.#phase.kind !== 'ready') return;
    this.#phase = phase;
    const resume = (): void => {
      if (this.#phase === phase) this.#phase = READY;
      this.#advance();
    };
    // The extra step lets the command's reply be encoded before the next command runs.
    void Promise.allSettled([done]).then(resume);
  }

  #stop(): void {
    if (this.#phase.kind === 'blocked') this.#phase.cancel();
    this.#phase = { kind: 'closing' };
  }

  #fail(message: string): void {
    if (this.#input.kind !== 'closed')
      this.#input = { kind: 'failed', error: new ErrorReply(`ERR Protocol error: ${message}`) };
    this.#advance();
  }

  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      this.#runCommands();
    } finally {
      this.#isAdvancing = false;
    }
    if (this.#isFinished) {
      if (this.#input.kind === 'failed') this.#replies.add(this.#encode(this.#input.error, 2));
      this.#stop();
    }
    if (this.#phase.kind === 'closing') return this.#close();
    if (this.#commands.length === 0 && this.#commands.isHalted && this.#canRun)
      this.holdUntil(
        nextTurn(this.#gateway.env).then(() => {
          if (this.#phase.kind !== 'waiting') return;
          this.#phase = READY;
          this.data(EMPTY);
        }),
        'drop',
      );
    this.#account(this.#commands.bytes + this.client.transaction.bytes);
    const isBehind = this.#commands.isFull || (this.#commands.length > 0 && this.#connection.congested);
    if (isBehind || this.#commands.isHalted) this.#connection.pause();
    else this.#connection.resume();
  }

  /** Whether the input is over, and no remaining command should run. */
  get #isFinished(): boolean {
    const [phase, input] = [this.#phase, this.#input.kind];
    if (input === 'open' || phase.kind === 'closing') return false;
    // As in Redis: the client may be gone, and an item popped for it would be lost.
    if (phase.kind === 'blocked') return true;
    if (phase.kind === 'waiting') return input === 'closed' && phase.onClose === 'drop';
    return this.#commands.length === 0 && (input !== 'ended' || !this.#commands.isHalted);
  }

  get #canRun(): boolean {
    if (this.#phase.kind !== 'ready' || (this.#connection.congested && this.#input.kind !== 'closed')) return false;
    return this.#replies.length <= PENDING_REPLIES_MAX && !this.#replies.isFull;
  }

  #runCommands(): void {
    if (this.#commands.length === 0 || !this.#canRun) return;
    // The socket closed while the client was not reading, so it has abandoned its pipeline.
    if (this.#input.kind === 'closed' && this.#connection.congested) return this.#stop();
    const { env, keyspace, blocked } = this.#gateway;
    const sliceStart = env.clock.monotonic() - this.#busyMs;
    for (let words = this.#commands.peek(); words !== undefined && this.#canRun; words = this.#commands.peek()) {
      if (this.#busyMs > TIME_SLICE_MS) {
        this.#busyMs = 0;
        return this.holdUntil(nextTurn(env), 'continue');
      }
      const request = toRequest(words);
      const prepared = this.#dispatcher.prepare(request);
      if (prepared !== undefined) return this.holdUntil(prepared, 'drop');
      this.#commands.shift();
      keyspace.atOneTime(() => this.#run(request));
      blocked.serve();
      this.#busyMs = env.clock.monotonic() - sliceStart;
    }
  }

  #run(request: Request): void {
    const { client } = this;
    // Any web page can make a browser send a request here, and the lines of its body would run as commands.
    if (request.name === 'POST' || request.name === 'HOST:') {
      this.#replies.add(this.#encode(new ErrorReply(NO_HTTP), 2));
      return this.#stop();
    }
    const { trackedBytes } = client.keyspace;
    let reply: Result;
    try {
      reply = this.#dispatcher.run(request);
    } catch (error) {
      reply = this.#toErrorReply(error);
    }
    if (reply === undefined) return;
    const isSkipped = client.repliesToSkip > 0;
    if (isSkipped) client.repliesToSkip -= 1;
    if (!isPending(reply)) return isSkipped ? undefined : this.#replies.add(this.#encode(reply, client.version));
    const fill = this.#replies.reserve(client.keyspace.trackedBytes - trackedBytes);
    // A later `HELLO` must not change the encoding of this reply.
    const version = request.name === 'HELLO' ? undefined : client.version;
    const finish = (result: Reply | undefined): void => {
      fill(isSkipped || result === NO_REPLY ? [] : this.#encode(result ?? null, version ?? client.version));
      this.#advance();
    };
    reply.then(finish, (error: unknown) => finish(this.#toErrorReply(error)));
  }

  #close(): void {
    if (this.#input.kind !== 'closed') return this.#replies.length === 0 ? this.#connection.close() : undefined;
    this.#account(0);
    this.client.subscriptions.clear();
    this.#gateway.monitors.delete(this.client);
    this.#onClosed();
  }

  #account(inputBytes: number): void {
    this.#gateway.inputBytes += inputBytes - this.inputBytes;
    this.inputBytes = inputBytes;
  }

  #encode(reply: Reply, version: 2 | 3): readonly Uint8Array[] {
    try {
      return encodeReply(reply, version);
    } catch (error) {
      return encodeReply(this.#toErrorReply(error), version);
    }
  }

  #toErrorReply(error: unknown): ErrorReply {
    if (!(error instanceof ErrorReply))
      this.#gateway.env.log.debug('redis command failed', { reason: reasonOf(error) });
    return toErrorReply(error);
  }
}
