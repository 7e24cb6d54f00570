/** One client: its commands in their order, and the answers in the same. */

import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Connection, ConnectionHandler } from '@quorate/env';
import { type RandomNumber, reasonOf } from '@quorate/patterns/base';
import { AuditTrail } from '../auth/audit-trail.ts';
import type { Login } from '../auth/login.ts';
import { type Permission, patternPermission } from '../auth/permissions.ts';
import { type Command, type CommandContext, checkArity, withKeyspace } from '../commands/command.ts';
import { keySpecOf } from '../commands/key-specs.ts';
import { commands } from '../commands/table.ts';
import type { ConsistentKeys, CoreAccess } from '../consistent/consistent-keys.ts';
import type { Client, GatewayContext } from '../context.ts';
import { type Keyspace, textToBinary, toBinary } from '../data/keyspace.ts';
import { ExpiryGuard } from '../expiry/expiry-guard.ts';
import type { SubscriptionKind } from '../pubsub/channels.ts';
import { Subscriptions } from '../pubsub/subscriptions.ts';
import { ErrorReply, encodeReply, isPending, type Reply, toErrorReply } from '../resp/reply.ts';
import { ARGUMENT_BYTES, ProtocolError, RequestReader } from '../resp/request-reader.ts';
import type { Attempt } from './blocked-clients.ts';
import {
  ANSWERED_BYTES_MAX,
  COMMAND_BYTES_MAX,
  OWED_MAX,
  QUEUED_BYTES_MAX,
  QUEUED_MAX,
  STRANGER_BYTES_MAX,
  UNHEARD_BYTES_MAX,
  WRITING_BYTES_MAX,
} from './limits.ts';
import { type Run, Transaction } from './transaction.ts';
import { waitWhile } from './wait-while.ts';

/** Of a subscriber who speaks RESP2, where messages cannot be told from answers. */
const WHILE_SUBSCRIBED = /^(P?(UN)?SUBSCRIBE|PING|QUIT|RESET)$/;
/** They answer once for each channel, which the one answer of `EXEC` has no place for. */
const NOT_IN_TRANSACTION = /^P?(UN)?SUBSCRIBE$/;

/** Keys would seem absent, and a deletion would leave them. Clients know the first word, and try again. */
const FILLING = 'LOADING this node has begun without its data, and is getting that of the others';
/** And `PING`, which probes ask. */
const needsData = (name: string): boolean => keySpecOf(name) !== undefined || /^(FLUSH|PING)/.test(name);

const NO_HTTP = 'ERR Protocol error: this port speaks Redis, not HTTP';
const EMPTY: Uint8Array = new Uint8Array(0);
/** For a wait that ends with its connection: its time is not over, and clients ask again. */
const UNANSWERED: Reply = [];

/** The answer to one command; undefined until it is known. */
interface Place {
  /** Of the protocol when it was asked, for an answer that comes after a later `HELLO`. */
  version?: 2 | 3;
  bytes: Uint8Array | undefined;
  isMuted?: boolean;
  trackedBytes?: number;
}

export class Session implements ConnectionHandler, CommandContext, Client {
  readonly id: number;
  readonly gateway: GatewayContext;
  readonly login: Login;
  readonly subscriptions: Subscriptions;
  readonly transaction: Transaction = new Transaction();
  readonly address: string;
  readonly connectedAtMs: number;
  inputBytes = 0;
  lastCommandAtMs: number;
  lastCommand = '';
  name = '';
  version: 2 | 3 = 2;
  /** So many answers are not sent. */
  repliesToSkip = 0;
  readonly #connection: Connection;
  readonly #ended: () => void;
  readonly #reader: RequestReader;
  readonly #trail: AuditTrail | undefined;
  readonly #ends: ExpiryGuard;
  readonly #places: Place[] = [];
  /** That have come and not been run: from `#next` on. */
  #commands: Uint8Array[][] = [];
  #next = 0;
  #queuedBytes = 0;
  #writingBytes = 0;
  #answeredBytes = 0;
  /** For what could not be read, once all before it has run. */
  #lastWord: ErrorReply | undefined;
  #isWorking = false;
  #willRead = false;
  /** The one before must be done first. */
  #blocksConnection = false;
  #isLeaving = false;
  /** He says no more, and may still listen. */
  #hasEnded = false;
  #isGone = false;
  /** Nothing is read from it. */
  #isHeld = false;
  /** While the last command waits for a key. */
  #endWait: (() => void) | undefined;
  /** Of the command that is being run. */
  #args: readonly Uint8Array[] = [];

  constructor(
    connection: Connection,
    port: GatewayContext,
    { id, login, ended }: { id: number; login: Login; ended: () => void },
  ) {
    const { host, port: from } = connection.remote;
    this.id = id;
    this.gateway = port;
    this.login = login;
    this.address = `${host}:${from}`;
    this.connectedAtMs = port.nowMs;
    this.lastCommandAtMs = this.connectedAtMs;
    this.#connection = connection;
    this.#ended = ended;
    this.#ends = new ExpiryGuard(port);
    this.#trail = port.audit && new AuditTrail(port.audit, host, login);
    this.#reader = new RequestReader(
      () =>
        login.denial === undefined
          ? Math.min(COMMAND_BYTES_MAX, STRANGER_BYTES_MAX + port.freeBytes)
          : STRANGER_BYTES_MAX,
      // What has come before may be his login.
      () => (this.queued > 0 || this.#blocksConnection) && login.denial !== undefined,
    );
    this.subscriptions = new Subscriptions(port.channels, this);
    if (!login.isLoading) return;
    this.#isHeld = true;
    connection.pause();
    this.#await(waitWhile(port.env, () => login.isLoading && !this.#isLeaving));
  }

  get keyspace(): Keyspace {
    return this.gateway.keyspace;
  }
  get random(): RandomNumber {
    return this.gateway.random;
  }
  get user(): string {
    return textToBinary(this.login.name);
  }
  get counts(): Client['counts'] {
    return { channel: this.subscriptions.countOf('channel'), pattern: this.subscriptions.countOf('pattern') };
  }
  get queued(): number {
    return this.#commands.length - this.#next;
  }
  get pendingReplies(): number {
    return this.#places.length;
  }
  get outputBytes(): number {
    return this.#connection.bufferedBytes + this.#answeredBytes;
  }

  data(chunk: Uint8Array): void {
    if (this.#lastWord !== undefined) return;
    try {
      // Its queue may never be empty.
      this.#commands.splice(0, this.#next);
      this.#next = 0;
      this.#reader.push(chunk, this.#commands);
      this.#work();
      if (this.inputBytes > STRANGER_BYTES_MAX && this.gateway.freeBytes === 0)
        throw new ProtocolError(
          `clients have begun so much that there is no room for this command: ${RETRY_HINTS['temporarily-unavailable']} later`,
        );
      if (this.queued === 0) return;
      this.#queuedBytes = this.#commands.slice(this.#next).reduce((sum, command) => sum + sizeOf(command), 0);
      // Again, for it may be too much.
      this.#work();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      // What came before it counts, wherever the network has cut.
      this.#work();
      const unsupported = new ErrorReply(`ERR Protocol error: ${error.message}`);
      const goesOnSoon = this.#waitsForWrites || (this.#blocksConnection && this.#endWait === undefined);
      if (!goesOnSoon) return this.#turnAway(unsupported);
      this.#lastWord = unsupported;
      this.ended();
    }
  }

  drained(): void {
    this.#work();
  }

  /** Whoever pipes commands into a connection says that they are all, and waits for the answers. */
  ended(): void {
    this.#hasEnded = true;
    // As in Redis: he may be gone, and what stands behind the wait would take items for nobody.
    if (this.#endWait !== undefined) this.disconnect();
    this.#work();
  }

  closed(): void {
    this.#isGone = true;
    // What waits only until earlier writes are done is run all the same.
    if (this.#waitsForWrites) this.ended();
    else this.#close();
  }

  #close(): void {
    if (!this.#isGone) return this.#connection.close();
    this.#isLeaving = true;
    this.#hold(0);
    this.#endWait?.();
    this.subscriptions.clear();
    this.gateway.monitors.delete(this);
    this.#ended();
  }

  disconnect(): void {
    this.#isLeaving = true;
    this.#endWait?.();
    // The command that says so, `QUIT` or `CLIENT KILL`, is answered first.
    if (!this.#isWorking) this.#flush();
  }

  /** Tells what nobody has asked for: messages, and what others do. No more once he may not hear it, or does not take it. */
  push(reply: Reply): void {
    if (this.outputBytes > UNHEARD_BYTES_MAX) {
      this.gateway.env.log.warn('redis port: disconnecting a subscriber that is not reading its messages', {
        from: this.address,
      });
      this.#connection.destroy();
      return;
    }
    if (this.login.denial !== undefined) return this.disconnect();
    // Before the answer to a wait, which may never come.
    const isBehindWait = this.#endWait !== undefined && this.#places.at(-1)?.bytes === undefined;
    const bytes = this.#encoded(reply);
    this.#answeredBytes += bytes.length;
    this.#places.splice(isBehindWait ? -1 : this.#places.length, 0, { bytes });
    this.#flush();
  }

  /** What another has asked, as long as he may watch. */
  sendMonitorLine(line: Reply): void {
    if (this.login.checkCommand('MONITOR', []) === undefined) this.push(line);
    else this.disconnect();
  }

  /** A message, as long as he may hear it. */
  sendMessage(kind: SubscriptionKind, name: string, message: Reply): void {
    const permission: Permission =
      kind === 'pattern' ? patternPermission(name) : { access: 'read', name, isPrefix: false };
    if (this.login.checkPermissions([permission]) === undefined) this.push(message);
    else this.disconnect();
  }

  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, otherwise: Reply): Promise<Reply> {
    const [name, args] = [this.lastCommand, this.#args];
    // He may have lost the permission while he waited.
    const permitted: Attempt = (among) => {
      const denial = this.login.checkCommand(name, args);
      if (denial !== undefined) return Promise.reject(denial);
      return this.#ends.defers(name, args, keys) ? undefined : attempt(among);
    };
    const { reply, end } = this.gateway.blocked.wait(keys, permitted, timeoutMs, otherwise);
    this.#endWait = () => end(this.#hasEnded ? otherwise : UNANSWERED);
    if (this.#hasEnded) this.disconnect();
    return reply;
  }

  #hold(inputBytes: number): void {
    this.gateway.inputBytes += inputBytes - this.inputBytes;
    this.inputBytes = inputBytes;
  }

  get #isFree(): boolean {
    if (this.#blocksConnection || this.#isLeaving) return false;
    if (this.#connection.congested && !this.#isGone) return false;
    return this.#places.length <= OWED_MAX && !this.#waitsForWrites;
  }

  /** And for nothing else. */
  get #waitsForWrites(): boolean {
    const isTooMuch = this.#writingBytes > WRITING_BYTES_MAX || this.#answeredBytes > ANSWERED_BYTES_MAX;
    return isTooMuch && !this.#blocksConnection && !this.#isLeaving;
  }

  /** Runs what can be run now, and hears its client as long as it keeps up with it. */
  #work(): void {
    if (this.#isWorking) return;
    this.#isWorking = true;
    while (this.#next < this.#commands.length && this.#isFree) {
      const caughtUp = this.#ends.waitBefore(this.#commands[this.#next]!);
      if (caughtUp !== undefined) {
        this.#await(caughtUp);
        break;
      }
      const command = this.#commands[this.#next++]!;
      if (this.#queuedBytes > 0) this.#queuedBytes = Math.max(0, this.#queuedBytes - sizeOf(command));
      const [name, ...args] = command;
      this.keyspace.atOneTime(() => this.#run(toBinary(name!), args));
      this.gateway.blocked.serve();
    }
    this.#isWorking = false;
    if (this.#isLeaving && this.#places.length === 0) this.#close();
    this.#args = [];
    if (this.#next === this.#commands.length) {
      this.#commands = [];
      this.#next = 0;
      this.#queuedBytes = 0;
      if (this.#lastWord !== undefined && !this.#isLeaving) return this.#turnAway(this.#lastWord);
      if (this.#reader.isHalted) this.#readOn();
      else if (this.#hasEnded && !this.#isLeaving) return this.disconnect();
    }
    if (!this.#isLeaving) this.#hold(this.#reader.inputBytes + this.#queuedBytes + this.transaction.bytes);
    this.#hearUnlessBehind();
  }

  #readOn(): void {
    if (!this.#isFree || this.#willRead) return;
    this.#willRead = true;
    this.gateway.env.tasks.defer(() => {
      this.#willRead = false;
      if (!this.#isLeaving) this.data(EMPTY);
    });
  }

  #hearUnlessBehind(): void {
    const isBehind =
      this.#reader.isHalted ||
      this.queued > QUEUED_MAX ||
      this.#queuedBytes > QUEUED_BYTES_MAX ||
      (this.queued > 0 && this.#connection.congested);
    if (isBehind === this.#isHeld) return;
    this.#isHeld = isBehind;
    if (isBehind) this.#connection.pause();
    else this.#connection.resume();
  }

  #run(given: string, args: readonly Uint8Array[]): void {
    const place: Place = { bytes: undefined };
    const name = given.toUpperCase();
    // Any web page can make a browser send a request here, and the lines of its body would be commands.
    if (name === 'POST' || name === 'HOST:') return this.#turnAway(new ErrorReply(NO_HTTP));
    this.gateway.commands += 1;
    this.#args = args;
    this.lastCommandAtMs = this.gateway.nowMs;
    this.lastCommand = name;
    try {
      const command = this.#find(name, given, args);
      if (this.gateway.monitors.size > 0) this.gateway.notifyMonitors(this, given, args, command);
      const work = this.gateway.consistent && this.#accessOf(this.gateway.consistent, name, args);
      const isLater = this.#isLater(command, args, work);
      // Asked before it runs: then nothing is open any more.
      const usesCore = !isLater && (work !== undefined || (name === 'EXEC' && this.transaction.usesCore));
      const { trackedBytes } = this.keyspace;
      const reply = isLater ? this.#queue(name, command, args, work) : this.#perform(name, command, args, work);
      if (reply === undefined) return;
      this.#mute(place);
      if (!isPending(reply)) return this.#answer(place, reply, true);
      this.#places.push(place);
      place.trackedBytes = this.keyspace.trackedBytes - trackedBytes;
      this.#writingBytes += place.trackedBytes;
      if (name !== 'HELLO') place.version = this.version;
      reply.then(
        (late) => this.#answer(place, late ?? null, false),
        (error: unknown) => this.#answer(place, this.#toErrorReply(error), false),
      );
      if (command.blocksConnection === true || usesCore) this.#await(reply);
    } catch (error) {
      this.#mute(place);
      this.#answer(place, this.#toErrorReply(error), true);
    }
  }

  #mute(place: Place): void {
    if (this.repliesToSkip === 0) return;
    this.repliesToSkip -= 1;
    place.isMuted = true;
  }

  #turnAway(unsupported: ErrorReply): void {
    this.#isLeaving = true;
    this.#answer({ bytes: undefined }, unsupported, true);
    this.disconnect();
  }

  /** Whether it waits for `EXEC`. What cannot be had here says so at once, and nothing of its transaction is done. */
  #isLater(command: Command, args: readonly Uint8Array[], work: CoreAccess | undefined): boolean {
    if (!this.transaction.isOpen || command.runsInMulti === true) return false;
    const isUnsupported = command.isUnsupported === true || (work === undefined && command.needsCore?.(args) === true);
    if (isUnsupported) this.transaction.markFailed();
    return !isUnsupported;
  }

  #perform(name: string, command: Command, args: readonly Uint8Array[], work: CoreAccess | undefined): ReturnType<Run> {
    const run =
      work === undefined
        ? () => command.run(args, this)
        : () =>
            this.gateway.consistent!.run(work, this.login, ({ keyspace }) =>
              command.run(args, withKeyspace(this, keyspace)),
            );
    return this.#trail === undefined ? run() : this.#trail.run(name, args, run);
  }

  #queue(name: string, command: Command, args: readonly Uint8Array[], work: CoreAccess | undefined): Reply {
    const trail = this.#trail;
    const run = (keyspace?: Keyspace): ReturnType<Run> =>
      this.keyspace.trackReply(command.run(args, keyspace === undefined ? this : withKeyspace(this, keyspace)));
    const audited = (audited: Run): ReturnType<Run> =>
      trail === undefined ? audited() : trail.run(name, args, audited);
    const denial = (): ErrorReply | undefined => {
      const found = command.allowsAnonymous === true ? undefined : this.login.checkCommand(name, args);
      if (found !== undefined) trail?.refused(name, args, found);
      return found ?? this.#ends.checkCommand(name, args);
    };
    return this.transaction.add({ command: name, args, work, run, audited, denial }, this.gateway.freeBytes);
  }

  /** What it is about in the core. */
  #accessOf(consistent: ConsistentKeys, name: string, args: readonly Uint8Array[]): CoreAccess | undefined {
    try {
      return consistent.accessOf(name, args);
    } catch (error) {
      this.transaction.markFailed();
      throw error;
    }
  }

  /** Throws when it cannot be run; then nothing of the transaction that it belongs to will be. */
  #find(name: string, given: string, args: readonly Uint8Array[]): Command {
    try {
      const command = commands[name];
      if (command === undefined) throw new ErrorReply(`ERR unknown command '${given.slice(0, 128)}'`);
      checkArity(command, given, args);
      const denial = command.allowsAnonymous === true ? undefined : this.login.checkCommand(name, args);
      if (denial !== undefined) {
        this.#trail?.refused(name, args, denial);
        // Else his next login would be queued.
        if (name === 'EXEC' || name === 'DISCARD') this.transaction.end();
        throw denial;
      }
      if (this.gateway.node.isFilling && needsData(name)) throw new ErrorReply(FILLING);
      this.#ends.check();
      if (this.version === 2 && this.subscriptions.count > 0 && !WHILE_SUBSCRIBED.test(name))
        throw new ErrorReply(
          `ERR Can't execute '${given.toLowerCase()}' while you listen to channels: use RESP3, or another connection`,
        );
      // The answer of `EXEC` is written in one protocol.
      const isSwitch = name === 'HELLO' && args.length > 0 && toBinary(args[0]!) !== String(this.version);
      if (this.transaction.isOpen && (isSwitch || NOT_IN_TRANSACTION.test(name)))
        throw new ErrorReply('ERR Command not allowed inside a transaction');
      return command;
    } catch (error) {
      this.transaction.markFailed();
      throw error;
    }
  }

  /** What follows waits for it. */
  #await(reply: Promise<unknown>): void {
    this.#blocksConnection = true;
    const done = (): void => {
      this.#blocksConnection = false;
      this.#endWait = undefined;
      this.#work();
    };
    reply.then(done, done);
  }

  #toErrorReply(error: unknown): ErrorReply {
    if (error instanceof ErrorReply) return error;
    this.gateway.env.log.debug('redis command failed', { reason: reasonOf(error) });
    return toErrorReply(error);
  }

  #answer(place: Place, reply: Reply, isNew: boolean): void {
    place.bytes = place.isMuted === true || reply === UNANSWERED ? EMPTY : this.#encoded(reply, place.version);
    this.#writingBytes -= place.trackedBytes ?? 0;
    this.#answeredBytes += place.bytes.length;
    if (isNew) this.#places.push(place);
    this.#flush();
  }

  #encoded(reply: Reply, version: 2 | 3 = this.version): Uint8Array {
    try {
      return encodeReply(reply, version);
    } catch (error) {
      return encodeReply(this.#toErrorReply(error), version);
    }
  }

  #flush(): void {
    while (this.#places[0]?.bytes !== undefined) {
      const bytes = this.#places.shift()!.bytes!;
      this.#answeredBytes -= bytes.length;
      this.#connection.write(bytes);
    }
    if (this.#isLeaving && this.#places.length === 0) this.#close();
    else this.#work();
  }
}

const sizeOf = (command: readonly Uint8Array[]): number =>
  command.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, 0);
