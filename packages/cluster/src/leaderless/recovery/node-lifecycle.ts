/** The life cycle of a data node. docs/internals/architecture.md has the diagram. */
import { assert } from '@quorate/patterns/base';

export type NodeState =
  /** Looking for peers and fetching their data. The application does not have the node yet. */
  | { readonly kind: 'joining' }
  | { readonly kind: 'serving' }
  /** `drain()` is moving all data to other nodes. Concurrent calls share `done`. */
  | { readonly kind: 'draining'; readonly done: Promise<void> }
  /** Still serves requests, but owns no partitions and takes none until it restarts. */
  | { readonly kind: 'drained' }
  /** `stop()` is moving the partitions to the nodes that remain. Requests are still served. */
  | { readonly kind: 'handing-off' }
  /** New requests are refused. Requests in flight finish, and the last writes are replicated. */
  | { readonly kind: 'flushing' }
  | { readonly kind: 'stopped' };

type Kind = NodeState['kind'];

const SUCCESSORS: Readonly<Record<Kind, readonly Kind[]>> = {
  joining: ['serving', 'draining', 'handing-off'],
  serving: ['draining', 'handing-off'],
  draining: ['drained', 'serving', 'handing-off'],
  drained: ['draining', 'handing-off'],
  'handing-off': ['flushing'],
  flushing: ['stopped'],
  stopped: [],
};

export class NodeLifecycle {
  readonly #onChange: () => void;
  #state: NodeState = { kind: 'joining' };

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  get state(): NodeState {
    return this.#state;
  }

  /** Whether other nodes must not count on this one to keep data. */
  get isLeaving(): boolean {
    return this.#state.kind !== 'joining' && this.#state.kind !== 'serving';
  }

  /** Whether `stop()` has been called. */
  get isStopping(): boolean {
    return this.#state.kind === 'handing-off' || this.isClosed;
  }

  /** Whether new requests are refused. */
  get isClosed(): boolean {
    return this.#state.kind === 'flushing' || this.#state.kind === 'stopped';
  }

  /** An operator can drain a node before its start has finished, and it then stays in that state. */
  joined(): void {
    if (this.#state.kind === 'joining') this.#enter({ kind: 'serving' });
  }

  drainStarted(done: Promise<void>): void {
    this.#enter({ kind: 'draining', done });
  }

  /** Has no effect if `stop()` has interrupted the drain. */
  drainEnded(outcome: 'drained' | 'serving'): void {
    if (this.#state.kind === 'draining') this.#enter({ kind: outcome });
  }

  stopRequested(): void {
    this.#enter({ kind: 'handing-off' });
  }

  handoffEnded(): void {
    this.#enter({ kind: 'flushing' });
  }

  flushed(): void {
    this.#enter({ kind: 'stopped' });
  }

  #enter(next: NodeState): void {
    assert(SUCCESSORS[this.#state.kind].includes(next.kind), `a ${this.#state.kind} node cannot become ${next.kind}`);
    this.#state = next;
    this.#onChange();
  }
}
