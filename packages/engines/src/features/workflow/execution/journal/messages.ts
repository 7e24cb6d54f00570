/**
 * Filters and validates the messages of a run's inbox for the kernel. It also tracks the signals and cancellations that
 * a restart must pass to the next generation.
 */
import { reasonOf } from '@quorate/patterns/base';
import type { WorkflowCallId, WorkflowMessage } from '@quorate/patterns/workflow';
import { isCallbackFailure } from '../../../../runtime/errors/classify.ts';
import { shown } from '../../../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorDetailsOf } from '../../../../runtime/errors/error-details.ts';
import { byteLength } from '../../../../runtime/values/size.ts';
import { validated } from '../../../queue-jobs/schema.ts';
import type { Definition } from '../../definition/options.ts';
import { isObsolete, isStrayCopy, wasReceived } from '../../storage/format/generations.ts';
import {
  type Cancellation,
  type Message,
  messageKey,
  type RunData,
  type Signal,
  storable,
} from '../../storage/format/run.ts';
import { UnreadSignals } from '../../storage/format/unread-signals.ts';
import { type Reply, rejectionAddressOf } from '../../storage/replies.ts';

/** Thrown on reading a `terminate` message in the run's inbox, so that the worker executes no more of the run. */
export class Terminated extends Error {}

export interface MessagesOptions {
  readonly definition: Definition;
  readonly data: RunData;
  epochOf(call: WorkflowCallId): number;
  reply(replyTo: string, reply: Reply): Promise<void>;
  /** Whether a failover has lost the sender's journal record that the message's proof names. */
  isLost(message: Message): boolean;
}

/** The messages of a record after validation. A signal that its schema has rejected is replaced by undefined. */
type Checked = readonly (Message | undefined)[];

/** The unreceived signals that one attempt to restart has posted again for the next generation. */
interface Copies {
  /** The keys of the signals, in the order of the inbox. */
  readonly keys: Set<string>;
  sizeBytes: number;
}

export class Messages {
  readonly unread: UnreadSignals = new UnreadSignals();
  /** The signals of this generation, without repeats and without their values, by position. */
  readonly signals: Map<number, Signal> = new Map();
  /** The fingerprints of the signals that expect a reply, by their `replyTo`. */
  readonly fingerprints: Map<string, string> = new Map();
  /**
   * The number and total size of this generation's signals. A restart subtracts them from the store's counters for the
   * inbox, except for the signals that it passes to the next generation.
   */
  readonly totals = { count: 0, sizeBytes: 0 };
  /** The signals that have been posted again for the next generation, by the id of the restart attempt. */
  readonly copies: Map<string, Copies> = new Map();
  cancellation: Cancellation | undefined;
  /** The inbox position of `cancellation`, or infinity if there is none. */
  cancellationPosition: number = Number.POSITIVE_INFINITY;
  /** How many cancellation messages have been read, including those that a restart has posted again. */
  cancellationCount = 0;
  readonly #options: MessagesOptions;
  #position = 0;

  constructor(options: MessagesOptions) {
    this.#options = options;
  }

  /** Validates signals against the workflow's schemas. A sender that lacks the workflow's code could not do that. */
  async check(messages: readonly Message[]): Promise<Checked> {
    const checked = [];
    for (const message of messages) checked.push(message.kind === 'signal' ? await this.#check(message) : message);
    return checked;
  }

  /** Whether this signal is already in the inbox, or an earlier generation has received it. */
  isKnown(signal: Signal): boolean {
    return this.unread.has(signal) || wasReceived(this.#options.data, signal);
  }

  /**
   * Whether all messages of an inbox record are signals that a restart has copied for another generation. Such copies
   * do not count towards this generation's limits.
   */
  isCopy(messages: readonly Message[]): boolean {
    return messages.every((each) => isStrayCopy(this.#options.data, each));
  }

  /**
   * Tracks the signals and cancellations in the inbox's next record, and returns its messages for the kernel. A message
   * that the kernel must skip, such as a repeated signal, is replaced by one of kind `ignored`.
   */
  add(record: string, messages: readonly Message[], checked: Checked = messages): WorkflowMessage<ErrorDetails>[] {
    if (messages[0]?.kind === 'signal') {
      const signals = messages.filter((message) => message.kind === 'signal');
      if (this.isCopy(messages)) this.#addCopies(record, signals);
      else {
        this.totals.count += signals.length;
        this.totals.sizeBytes += byteLength(record);
      }
    }
    return messages.map((message, index) => this.#add(message, checked[index]));
  }

  #addCopies(record: string, signals: readonly Signal[]): void {
    const restartId = signals[0]!.carriedBy!;
    const copies = this.copies.get(restartId) ?? { keys: new Set(), sizeBytes: 0 };
    for (const signal of signals) copies.keys.add(messageKey(signal));
    copies.sizeBytes += byteLength(record);
    this.copies.set(restartId, copies);
  }

  #add(message: Message, checked: Message | undefined): WorkflowMessage<ErrorDetails> {
    const { data, epochOf, isLost } = this.#options;
    const position = this.#position++;
    const isIgnored =
      isObsolete(data, message, position) ||
      isLost(message) ||
      (message.kind === 'result' && (message.epoch ?? 0) !== epochOf(message.call));
    // Filter repeated signals here, although the kernel also detects repeats by id. A signal that fails validation
    // reaches the kernel without its id, so the kernel could not recognise a repeat of that signal.
    const isRepeat = message.kind === 'signal' && this.unread.has(message);
    if (message.kind === 'signal' && !isIgnored && !isRepeat) {
      this.signals.set(position, { ...message, value: undefined, start: message.start && { input: undefined } });
      if (message.replyTo && message.fingerprint) this.fingerprints.set(message.replyTo, message.fingerprint);
    }
    this.unread.addMessage(message, isIgnored);
    if (isIgnored || isRepeat || checked === undefined || checked.kind === 'events')
      return { kind: 'ignored', id: '', atMs: message.atMs };
    if (checked.kind === 'terminate') throw new Terminated();
    if (checked.kind === 'cancel') {
      this.cancellation ??= checked;
      this.cancellationPosition = Math.min(this.cancellationPosition, position);
      this.cancellationCount++;
    }
    return { ...checked, id: messageKey(checked) };
  }

  async #check(signal: Signal): Promise<Signal | undefined> {
    const { definition, data, reply } = this.#options;
    const schema = definition.signals?.get(signal.name);
    if (schema === undefined) return signal;
    const what = `the signal ${shown(signal.name)}`;
    try {
      return { ...signal, value: storable(what, await validated(schema, signal.value, what, 'workflow')) };
    } catch (error) {
      if (isCallbackFailure(error)) throw error;
      const message = `run ${data.id} of workflow ${definition.name} will not receive a signal: ${reasonOf(error)}`;
      definition.context.warnings.once('QUORATE_WORKFLOW', message, {
        key: `signal ${definition.name} ${signal.name}`,
      });
      const address = rejectionAddressOf(signal);
      if (address !== undefined) await reply(address, { kind: 'failed', error: errorDetailsOf(error) });
      return undefined;
    }
  }
}
