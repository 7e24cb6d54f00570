/** One client: its commands in their order, and the answers in the same. */

import { RETRY_HINTS } from '@quorate/cluster/core';
import type { Connection, ConnectionHandler } from '@quorate/env';
import { type RandomNumber, reasonOf } from '@quorate/patterns/base';
import { Trail } from '../auth/audit-trail.ts';
import type { Login } from '../auth/login.ts';
import { type Demand, underPattern } from '../auth/permissions.ts';
import { type Caller, type Command, checkCount, withKeys } from '../commands/command.ts';
import { keySpecOf } from '../commands/key-specs.ts';
import { commands } from '../commands/table.ts';
import type { Consistent, Work } from '../consistent/consistent-keys.ts';
import type { Client, Port } from '../context.ts';
import { binaryOf, type Keyspace, nameOf } from '../data/keyspace.ts';
import { DoubtfulEnds } from '../expiry/expiry-guard.ts';
import type { Kind } from '../pubsub/channels.ts';
import { Subscriptions } from '../pubsub/subscriptions.ts';
import { encodeReply, isPending, Refusal, type Reply, refusalOf } from '../resp/reply.ts';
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
import { whileLoading } from './wait-while.ts';

/** Of a subscriber who speaks RESP2, where messages cannot be told from answers. */
const WHILE_SUBSCRIBED = /^(P?(UN)?SUBSCRIBE|PING|QUIT|RESET)$/;
/** They answer once for each channel, which the one answer of `EXEC` has no place for. */
const NOT_IN_TRANSACTION = /^P?(UN)?SUBSCRIBE$/;

/** Keys would seem absent, and a deletion would leave them. Clients know the first word, and try again. */
const FILLING = 'LOADING this node has begun without its data, and is getting that of the others';
/** And `PING`, which probes ask. */
const needsData = (name: string): boolean => keySpecOf(name) !== undefined || /^(FLUSH|PING)/.test(name);

const NO_HTTP = 'ERR Protocol error: this port speaks Redis, not HTTP';
const NOTHING: Uint8Array = new Uint8Array(0);
/** For a wait that ends with its connection: its time is not over, and clients ask again. */
const UNANSWERED: Reply = [];

/** The answer to one command; undefined until it is known. */
interface Place {
  /** Of the protocol when it was asked, for an answer that comes after a later `HELLO`. */
  version?: 2 | 3;
  bytes: Uint8Array | undefined;
  isMuted?: boolean;
  loadBytes?: number;
}

export class Session implements ConnectionHandler, Caller, Client {
  readonly id: number;
  readonly port: Port;
  readonly login: Login;
  readonly subscriptions: Subscriptions;
  readonly transaction: Transaction = new Transaction();
  readonly address: string;
  readonly sinceMs: number;
  heldBytes = 0;
  lastMs: number;
  lastCommand = '';
  name = '';
  version: 2 | 3 = 2;
  /** So many answers are not sent. */
  muted = 0;
  readonly #connection: Connection;
  readonly #ended: () => void;
  readonly #reader: RequestReader;
  readonly #trail: Trail | undefined;
  readonly #ends: DoubtfulEnds;
  readonly #places: Place[] = [];
  /** That have come and not been run: from `#next` on. */
  #commands: Uint8Array[][] = [];
  #next = 0;
  #queuedBytes = 0;
  #writingBytes = 0;
  #answeredBytes = 0;
  /** For what could not be read, once all before it has run. */
  #lastWord: Refusal | undefined;
  #isWorking = false;
  #willRead = false;
  /** The one before must be done first. */
  #isAwaited = false;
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
    port: Port,
    { id, login, ended }: { id: number; login: Login; ended: () => void },
  ) {
    const { host, port: from } = connection.remote;
    this.id = id;
    this.port = port;
    this.login = login;
    this.address = `${host}:${from}`;
    this.sinceMs = port.nowMs;
    this.lastMs = this.sinceMs;
    this.#connection = connection;
    this.#ended = ended;
    this.#ends = new DoubtfulEnds(port);
    this.#trail = port.audit && new Trail(port.audit, host, login);
    this.#reader = new RequestReader(
      () =>
        login.objection === undefined
          ? Math.min(COMMAND_BYTES_MAX, STRANGER_BYTES_MAX + port.freeBytes)
          : STRANGER_BYTES_MAX,
      // What has come before may be his login.
      () => (this.queued > 0 || this.#isAwaited) && login.objection !== undefined,
    );
    this.subscriptions = new Subscriptions(port.channels, this);
    if (!login.isLoading) return;
    this.#isHeld = true;
    connection.pause();
    this.#await(whileLoading(port.env, () => login.isLoading && !this.#isLeaving));
  }

  get keyspace(): Keyspace {
    return this.port.keyspace;
  }
  get random(): RandomNumber {
    return this.port.random;
  }
  get user(): string {
    return binaryOf(this.login.name);
  }
  get counts(): Client['counts'] {
    return { channel: this.subscriptions.countOf('channel'), pattern: this.subscriptions.countOf('pattern') };
  }
  get queued(): number {
    return this.#commands.length - this.#next;
  }
  get owed(): number {
    return this.#places.length;
  }
  get owedBytes(): number {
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
      if (this.heldBytes > STRANGER_BYTES_MAX && this.port.freeBytes === 0)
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
      const refusal = new Refusal(`ERR Protocol error: ${error.message}`);
      const goesOnSoon = this.#waitsForWrites || (this.#isAwaited && this.#endWait === undefined);
      if (!goesOnSoon) return this.#turnAway(refusal);
      this.#lastWord = refusal;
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
    if (this.#endWait !== undefined) this.leave();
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
    this.port.monitors.delete(this);
    this.#ended();
  }

  leave(): void {
    this.#isLeaving = true;
    this.#endWait?.();
    // The command that says so, `QUIT` or `CLIENT KILL`, is answered first.
    if (!this.#isWorking) this.#flush();
  }

  /** Tells what nobody has asked for: messages, and what others do. No more once he may not hear it, or does not take it. */
  tell(reply: Reply): void {
    if (this.owedBytes > UNHEARD_BYTES_MAX) {
      this.port.env.log.warn('redis port: disconnecting a subscriber that is not reading its messages', {
        from: this.address,
      });
      this.#connection.destroy();
      return;
    }
    if (this.login.objection !== undefined) return this.leave();
    // Before the answer to a wait, which may never come.
    const isBehindWait = this.#endWait !== undefined && this.#places.at(-1)?.bytes === undefined;
    const bytes = this.#encoded(reply);
    this.#answeredBytes += bytes.length;
    this.#places.splice(isBehindWait ? -1 : this.#places.length, 0, { bytes });
    this.#flush();
  }

  /** What another has asked, as long as he may watch. */
  overhear(line: Reply): void {
    if (this.login.objectionTo('MONITOR', []) === undefined) this.tell(line);
    else this.leave();
  }

  /** A message, as long as he may hear it. */
  hear(kind: Kind, name: string, message: Reply): void {
    const demand: Demand = kind === 'pattern' ? underPattern(name) : { access: 'read', name, isPrefix: false };
    if (this.login.objectionToDemands([demand]) === undefined) this.tell(message);
    else this.leave();
  }

  waitFor(keys: readonly string[], attempt: Attempt, timeoutMs: number, otherwise: Reply): Promise<Reply> {
    const [name, args] = [this.lastCommand, this.#args];
    // He may have lost the permission while he waited.
    const permitted: Attempt = (among) => {
      const objection = this.login.objectionTo(name, args);
      if (objection !== undefined) return Promise.reject(objection);
      return this.#ends.putsOff(name, args, keys) ? undefined : attempt(among);
    };
    const { reply, end } = this.port.waiters.wait(keys, permitted, timeoutMs, otherwise);
    this.#endWait = () => end(this.#hasEnded ? otherwise : UNANSWERED);
    if (this.#hasEnded) this.leave();
    return reply;
  }

  #hold(heldBytes: number): void {
    this.port.heldBytes += heldBytes - this.heldBytes;
    this.heldBytes = heldBytes;
  }

  get #isFree(): boolean {
    if (this.#isAwaited || this.#isLeaving) return false;
    if (this.#connection.congested && !this.#isGone) return false;
    return this.#places.length <= OWED_MAX && !this.#waitsForWrites;
  }

  /** And for nothing else. */
  get #waitsForWrites(): boolean {
    const isTooMuch = this.#writingBytes > WRITING_BYTES_MAX || this.#answeredBytes > ANSWERED_BYTES_MAX;
    return isTooMuch && !this.#isAwaited && !this.#isLeaving;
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
      this.keyspace.atOneTime(() => this.#run(nameOf(name!), args));
      this.port.waiters.serve();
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
      else if (this.#hasEnded && !this.#isLeaving) return this.leave();
    }
    if (!this.#isLeaving) this.#hold(this.#reader.heldBytes + this.#queuedBytes + this.transaction.bytes);
    this.#hearUnlessBehind();
  }

  #readOn(): void {
    if (!this.#isFree || this.#willRead) return;
    this.#willRead = true;
    this.port.env.tasks.defer(() => {
      this.#willRead = false;
      if (!this.#isLeaving) this.data(NOTHING);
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
    if (name === 'POST' || name === 'HOST:') return this.#turnAway(new Refusal(NO_HTTP));
    this.port.commands += 1;
    this.#args = args;
    this.lastMs = this.port.nowMs;
    this.lastCommand = name;
    try {
      const command = this.#find(name, given, args);
      if (this.port.monitors.size > 0) this.port.watched(this, given, args, command);
      const work = this.port.consistent && this.#workOf(this.port.consistent, name, args);
      const isLater = this.#isLater(command, args, work);
      // Asked before it runs: then nothing is open any more.
      const isDecided = !isLater && (work !== undefined || (name === 'EXEC' && this.transaction.isDecided));
      const { loadBytes } = this.keyspace;
      const reply = isLater ? this.#queue(name, command, args, work) : this.#perform(name, command, args, work);
      if (reply === undefined) return;
      this.#mute(place);
      if (!isPending(reply)) return this.#answer(place, reply, true);
      this.#places.push(place);
      place.loadBytes = this.keyspace.loadBytes - loadBytes;
      this.#writingBytes += place.loadBytes;
      if (name !== 'HELLO') place.version = this.version;
      reply.then(
        (late) => this.#answer(place, late ?? null, false),
        (error: unknown) => this.#answer(place, this.#refusalOf(error), false),
      );
      if (command.isAwaited === true || isDecided) this.#await(reply);
    } catch (error) {
      this.#mute(place);
      this.#answer(place, this.#refusalOf(error), true);
    }
  }

  #mute(place: Place): void {
    if (this.muted === 0) return;
    this.muted -= 1;
    place.isMuted = true;
  }

  #turnAway(refusal: Refusal): void {
    this.#isLeaving = true;
    this.#answer({ bytes: undefined }, refusal, true);
    this.leave();
  }

  /** Whether it waits for `EXEC`. What cannot be had here says so at once, and nothing of its transaction is done. */
  #isLater(command: Command, args: readonly Uint8Array[], work: Work | undefined): boolean {
    if (!this.transaction.isOpen || command.isImmediate === true) return false;
    const isRefused = command.isRefused === true || (work === undefined && command.needsCore?.(args) === true);
    if (isRefused) this.transaction.spoil();
    return !isRefused;
  }

  #perform(name: string, command: Command, args: readonly Uint8Array[], work: Work | undefined): ReturnType<Run> {
    const run =
      work === undefined
        ? () => command.run(args, this)
        : () =>
            this.port.consistent!.run(work, this.login, ({ keyspace }) => command.run(args, withKeys(this, keyspace)));
    return this.#trail === undefined ? run() : this.#trail.run(name, args, run);
  }

  #queue(name: string, command: Command, args: readonly Uint8Array[], work: Work | undefined): Reply {
    const trail = this.#trail;
    const run = (keyspace?: Keyspace): ReturnType<Run> =>
      this.keyspace.heldBack(command.run(args, keyspace === undefined ? this : withKeys(this, keyspace)));
    const told = (told: Run): ReturnType<Run> => (trail === undefined ? told() : trail.run(name, args, told));
    const objection = (): Refusal | undefined => {
      const found = command.isOpen === true ? undefined : this.login.objectionTo(name, args);
      if (found !== undefined) trail?.refused(name, args, found);
      return found ?? this.#ends.objectionTo(name, args);
    };
    return this.transaction.add({ command: name, args, work, run, told, objection }, this.port.freeBytes);
  }

  /** What it is about in the core. */
  #workOf(consistent: Consistent, name: string, args: readonly Uint8Array[]): Work | undefined {
    try {
      return consistent.workOf(name, args);
    } catch (error) {
      this.transaction.spoil();
      throw error;
    }
  }

  /** Throws when it cannot be run; then nothing of the transaction that it belongs to will be. */
  #find(name: string, given: string, args: readonly Uint8Array[]): Command {
    try {
      const command = commands[name];
      if (command === undefined) throw new Refusal(`ERR unknown command '${given.slice(0, 128)}'`);
      checkCount(command, given, args);
      const objection = command.isOpen === true ? undefined : this.login.objectionTo(name, args);
      if (objection !== undefined) {
        this.#trail?.refused(name, args, objection);
        // Else his next login would be queued.
        if (name === 'EXEC' || name === 'DISCARD') this.transaction.end();
        throw objection;
      }
      if (this.port.node.isFilling && needsData(name)) throw new Refusal(FILLING);
      this.#ends.check();
      if (this.version === 2 && this.subscriptions.count > 0 && !WHILE_SUBSCRIBED.test(name))
        throw new Refusal(
          `ERR Can't execute '${given.toLowerCase()}' while you listen to channels: use RESP3, or another connection`,
        );
      // The answer of `EXEC` is written in one protocol.
      const isSwitch = name === 'HELLO' && args.length > 0 && nameOf(args[0]!) !== String(this.version);
      if (this.transaction.isOpen && (isSwitch || NOT_IN_TRANSACTION.test(name)))
        throw new Refusal('ERR Command not allowed inside a transaction');
      return command;
    } catch (error) {
      this.transaction.spoil();
      throw error;
    }
  }

  /** What follows waits for it. */
  #await(reply: Promise<unknown>): void {
    this.#isAwaited = true;
    const done = (): void => {
      this.#isAwaited = false;
      this.#endWait = undefined;
      this.#work();
    };
    reply.then(done, done);
  }

  #refusalOf(error: unknown): Refusal {
    if (error instanceof Refusal) return error;
    this.port.env.log.debug('redis command failed', { reason: reasonOf(error) });
    return refusalOf(error);
  }

  #answer(place: Place, reply: Reply, isNew: boolean): void {
    place.bytes = place.isMuted === true || reply === UNANSWERED ? NOTHING : this.#encoded(reply, place.version);
    this.#writingBytes -= place.loadBytes ?? 0;
    this.#answeredBytes += place.bytes.length;
    if (isNew) this.#places.push(place);
    this.#flush();
  }

  #encoded(reply: Reply, version: 2 | 3 = this.version): Uint8Array {
    try {
      return encodeReply(reply, version);
    } catch (error) {
      return encodeReply(this.#refusalOf(error), version);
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
