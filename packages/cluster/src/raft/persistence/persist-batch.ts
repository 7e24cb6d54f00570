import type { LogStore, PersistRequest } from '../../storage/types.ts';
import type { HostedGroup } from '../group.ts';

interface Ticket {
  readonly group: HostedGroup;
  readonly ticket: number;
}

/** Collects a turn's log writes from all groups into one batch. */
export class PersistBatch {
  readonly #log: LogStore;
  #requests: PersistRequest[] = [];
  #tickets: Ticket[] = [];
  /** The number of calls of `LogStore.persist`. */
  count = 0;

  constructor(log: LogStore) {
    this.#log = log;
  }

  add(group: HostedGroup, ticket: number, request: PersistRequest): void {
    this.#requests.push(request);
    this.#tickets.push({ group, ticket });
  }

  /** Writes the batch, and reports each group's tickets once it is durable. */
  flush(): void {
    if (this.#requests.length === 0) return;
    const requests = this.#requests;
    const tickets = this.#tickets;
    this.#requests = [];
    this.#tickets = [];
    this.count += 1;
    this.#log.persist(requests, () => {
      for (let i = 0; i < tickets.length; i++) tickets[i]!.group.durable(tickets[i]!.ticket);
    });
  }
}
