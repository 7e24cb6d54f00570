/** Pairs the messages of a workflow run with the calls that wait for them. Each message ends at most one call. */
import { type Call, takesSignal } from './call.ts';
import { type WorkflowCallId, type WorkflowMessage, workflowCallKey } from './journal.ts';
import { SortedList } from './sorted-list.ts';

/** A message with its place in the inbox. */
export interface Letter<E, Kind = 'signal' | 'result'> {
  readonly message: WorkflowMessage<E> & { readonly kind: Kind };
  readonly position: number;
  /** When it was sent, but no earlier than its predecessors, so that a sender's clock cannot reorder messages. */
  readonly orderMs: number;
}

interface Topic<E> {
  readonly letters: SortedList<Letter<E>>;
  readonly receivers: SortedList<Call<E>>;
  /** The first letter that one of the receivers may take. */
  ready?: Letter<E> | undefined;
}

type Ordered = Pick<Letter<unknown>, 'orderMs' | 'position'>;

export const compareLetters = (a: Ordered, b: Ordered): number => a.orderMs - b.orderMs || a.position - b.position;
const compareCalls = <E>(a: Call<E>, b: Call<E>): number => a.sequence - b.sequence;

/** Any receive with a signal's name can take it. A result is for one child call. */
const topicOf = (id: WorkflowCallId): string => (takesSignal(id) ? `signal ${id.name}` : workflowCallKey(id));
const addressOf = <E>({ message }: Letter<E>): string =>
  topicOf(message.kind === 'result' ? message.call : { type: 'receive', name: message.name });

const waitOf = <E>({ message }: Letter<E>): string | undefined =>
  message.kind === 'signal' ? message.wait : undefined;

const receiverOf = <E>(wait: string, { receivers }: Topic<E>): Call<E> | undefined =>
  Iterator.from(receivers).find(({ id }) => workflowCallKey(id) === wait);

function firstReady<E>(topic: Topic<E>): Letter<E> | undefined {
  const { letters, receivers } = topic;
  if (letters.first === undefined || receivers.first === undefined) return undefined;
  if (waitOf(letters.first) === undefined) return letters.first;
  return Iterator.from(letters).find((letter) => {
    const wait = waitOf(letter);
    return wait === undefined || receiverOf(wait, topic) !== undefined;
  });
}

/** The latest turn's receive gets a signal, because earlier ones may have lost a race, unless only it may have. */
export function receiverAmong<E>(receivers: Iterable<Call<E>>): Call<E> {
  return Iterator.from(receivers).reduce((earlier, later) => {
    const isLoser = later.mayHaveLost && !earlier.mayHaveLost;
    return later.turn > earlier.turn && !isLoser && !areUsedTogether(earlier, later) ? later : earlier;
  });
}

/** Such receives are a batch of one part of the function, so they keep their order. */
const areUsedTogether = <E>(earlier: Call<E>, later: Call<E>): boolean =>
  later.usedInTurn === undefined
    ? (earlier.usedInTurn ?? Number.POSITIVE_INFINITY) >= later.turn
    : earlier.usedInTurn === later.usedInTurn;

export class WorkflowInbox<E> {
  /** The first request to cancel the run. */
  cancellation: Letter<E, 'cancel'> | undefined;
  /** The number of calls that are listening. */
  listeners = 0;
  #length = 0;
  #lastConsumed: Letter<E> | undefined;
  #latestMs: number = Number.NEGATIVE_INFINITY;
  readonly #ids = new Set<string>();
  /** By position. */
  readonly #unread = new Map<number, Letter<E>>();
  readonly #defects = new Map<number, Letter<E, 'defect'>>();
  /** The positions that the journal has mentioned before the inbox was read that far. */
  readonly #consumed = new Set<number>();
  readonly #topics = new Map<string, Topic<E>>();
  readonly #signals = new SortedList<Letter<E>>(compareLetters);
  /** The `ready` letter of each topic. */
  readonly #ready = new SortedList<Letter<E>>(compareLetters);

  /** The earliest message for which a call is listening. */
  get next(): Letter<E> | undefined {
    return this.#ready.first;
  }

  /** The earliest signal that has not been received. */
  get firstSignal(): Letter<E> | undefined {
    return this.#signals.first;
  }

  /** The positions of the signals that have not been received, in the order in which they would be. */
  get unreadSignals(): number[] {
    const letters = [...this.#unread.values()].filter(({ message }) => message.kind === 'signal');
    return letters.sort(compareLetters).map(({ position }) => position);
  }

  /** The earliest report of a defect that has not stopped the run yet. */
  get defect(): Letter<E, 'defect'> | undefined {
    return this.#defects.size === 0 ? undefined : this.#defects.values().next().value;
  }

  add(message: WorkflowMessage<E>): void {
    const position = this.#length++;
    const isConsumed = this.#consumed.delete(position);
    if (message.kind === 'ignored' || this.#ids.has(message.id)) return;
    this.#ids.add(message.id);
    const orderMs = this.#orderOf(message);
    if (isConsumed) return;
    if (message.kind === 'cancel') this.cancellation ??= { message, position, orderMs };
    else if (message.kind === 'defect') this.#defects.set(position, { message, position, orderMs });
    else this.restore({ message, position, orderMs });
  }

  /** Makes a message unread. A replay without the inbox has none. */
  restore(letter: Letter<E> | undefined): void {
    if (letter === undefined) return;
    this.#unread.set(letter.position, letter);
    if (letter.message.kind === 'signal') this.#signals.add(letter);
    this.#change(addressOf(letter), ({ letters }) => letters.add(letter));
  }

  #orderOf(message: WorkflowMessage<E>): number {
    if (message.kind === 'signal' && message.carriedBy !== undefined) return Number.MIN_SAFE_INTEGER;
    if (message.kind === 'signal' && message.isTransactional === true) return message.atMs;
    this.#latestMs = Math.max(this.#latestMs, message.atMs);
    return this.#latestMs;
  }

  /** Returns the message, also if {@link take} has just consumed it. */
  consume(position: number): Letter<E> | undefined {
    if (position >= this.#length) this.#consumed.add(position);
    this.#defects.delete(position);
    const letter = this.#unread.get(position);
    if (letter === undefined) return this.#lastConsumed?.position === position ? this.#lastConsumed : undefined;
    this.#lastConsumed = letter;
    this.#unread.delete(position);
    this.#signals.delete(letter);
    this.#change(addressOf(letter), ({ letters }) => letters.delete(letter));
    return letter;
  }

  /** Returns the call that gets the {@link next} message. */
  addresseeOf(letter: Letter<E>): Call<E> {
    const topic = this.#topics.get(addressOf(letter))!;
    const wait = waitOf(letter);
    return wait === undefined ? receiverAmong(topic.receivers) : receiverOf(wait, topic)!;
  }

  /** Consumes the {@link next} message, and returns its addressee. */
  take(letter: Letter<E>): Call<E> {
    const call = this.addresseeOf(letter);
    this.listen(call, false);
    this.consume(letter.position);
    return call;
  }

  listen(call: Call<E>, isListening: boolean): void {
    this.#change(topicOf(call.id), ({ receivers }) => {
      if (isListening ? receivers.add(call) : receivers.delete(call)) this.listeners += isListening ? 1 : -1;
    });
  }

  /** Returns the earliest signal with this name that has not been received. */
  firstSignalOf(name: string): Letter<E> | undefined {
    return this.#topics.get(topicOf({ type: 'receive', name }))?.letters.first;
  }

  #change(name: string, change: (topic: Topic<E>) => void): void {
    const topic: Topic<E> = this.#topics.get(name) ?? {
      letters: new SortedList<Letter<E>>(compareLetters),
      receivers: new SortedList(compareCalls<E>),
    };
    const { letters, receivers } = topic;
    if (topic.ready !== undefined) this.#ready.delete(topic.ready);
    change(topic);
    topic.ready = firstReady(topic);
    if (topic.ready !== undefined) this.#ready.add(topic.ready);
    if (letters.first === undefined && receivers.first === undefined) this.#topics.delete(name);
    else this.#topics.set(name, topic);
  }
}
