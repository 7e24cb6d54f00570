/**
 * Assigns ids to Raft messages and tracks their delivery. The ids are not sent over the network, so each received
 * message is matched with a sent one by its contents.
 *
 * Messages from one node to another travel in two ordered streams, called lanes. If a message arrives, any earlier one
 * still in its lane was therefore lost with a broken connection.
 */
import type { RaftMessage } from '@quorate/patterns/consensus/raft';
import type { CoreObservation, MessageSummary } from '../observation.ts';

interface InFlight {
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly summary: MessageSummary;
}

/** Maximum number of tracked messages per lane, which is more than a connection can buffer. */
const IN_FLIGHT_MAX = 10_000;

export class MessageTracker {
  readonly #observe: (observation: CoreObservation) => void;
  readonly #lanes = new Map<string, InFlight[]>();
  readonly #down = new Set<string>();
  #ids = 0;

  constructor(observe: (observation: CoreObservation) => void) {
    this.#observe = observe;
  }

  sent(atMs: number, from: string, to: string, message: RaftMessage): void {
    const tracked = { id: ++this.#ids, from, to, summary: summaryOf(message) };
    this.#observe({ kind: 'sent', atMs, id: tracked.id, from, to, message: tracked.summary });
    if (this.#down.has(to)) {
      this.#lose(atMs, [tracked], `${to} is down`);
      return;
    }
    const lane = this.#lane(from, to, message);
    if (lane.length < IN_FLIGHT_MAX) lane.push(tracked);
  }

  received(atMs: number, from: string, to: string, message: RaftMessage): void {
    const lane = this.#lane(from, to, message);
    const summary = summaryOf(message);
    const place = lane.findIndex((each) => isSame(each.summary, summary));
    if (place === -1) return;
    const [tracked, ...overtaken] = lane.splice(0, place + 1).reverse();
    this.#lose(atMs, overtaken.reverse(), 'the connection broke');
    this.#observe({ kind: 'received', atMs, id: tracked!.id });
  }

  /** Records that the node's process has started and can receive messages. */
  began(node: string): void {
    this.#down.delete(node);
  }

  /** Records that the node's process has ended. Messages to it are lost; messages from it may still arrive. */
  ended(atMs: number, node: string): void {
    this.#down.add(node);
    for (const lane of this.#lanes.values()) {
      if (lane[0]?.to === node) this.#lose(atMs, lane.splice(0), `${node} is down`);
    }
  }

  #lose(atMs: number, messages: readonly InFlight[], why: string): void {
    for (const { id } of messages) this.#observe({ kind: 'lost', atMs, id, why });
  }

  /** Returns a message's lane. Append requests have their own, so that they do not delay urgent messages. */
  #lane(from: string, to: string, { kind }: RaftMessage): InFlight[] {
    const key = `${from} ${to} ${kind === 'append-request' ? 'bulk' : 'urgent'}`;
    return this.#lanes.getOrInsertComputed(key, () => []);
  }
}

function summaryOf(message: RaftMessage): MessageSummary {
  const { kind, term } = message;
  switch (message.kind) {
    case 'vote-request':
      return { kind, term, preVote: message.preVote, index: message.lastIndex };
    case 'vote-response':
      return { kind, term, preVote: message.preVote, granted: message.granted };
    case 'append-request':
      return { kind, term, entries: message.entries.length, index: message.prevIndex + message.entries.length };
    case 'append-accepted':
      return { kind, term, index: message.matchIndex };
    case 'append-rejected':
      return { kind, term, index: message.rejectedIndex };
    case 'heartbeat':
      return { kind, term, index: message.commit };
    default:
      return { kind, term };
  }
}

function isSame(a: MessageSummary, b: MessageSummary): boolean {
  return (
    a.kind === b.kind &&
    a.term === b.term &&
    a.index === b.index &&
    a.entries === b.entries &&
    a.preVote === b.preVote &&
    a.granted === b.granted
  );
}
