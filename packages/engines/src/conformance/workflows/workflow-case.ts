/** Defines cases for workflows. */
import type { InboxResult, InboxWrite, JournalRead, JournalStore, JournalWrite } from '../../ports/journal-store.ts';
import type { QueueClaim } from '../../ports/queue-store.ts';
import { expectCode, expectThat } from '../expect.ts';
import { type QueueWorld, queueCase } from '../queues/queue-case.ts';
import { HOUR_MS, ManualWorker } from '../queues/queue-worker.ts';
import { type EngineCase, withClients } from '../subject.ts';

type Write = [job: QueueClaim | undefined, position: number, value: unknown, more?: Partial<JournalWrite>];

/** Calls a `JournalStore` with values in the place of JSON text. */
class Lists {
  readonly store: JournalStore<unknown>;
  readonly #world: QueueWorld;

  constructor(world: QueueWorld) {
    this.store = world.client.shared.backend.queues!;
    this.#world = world;
  }

  async append(...writes: Write[]): Promise<unknown[]> {
    const all = writes.map(([job, position, value, more]) => ({
      id: job!.id,
      claimId: job!.claimId,
      position,
      record: JSON.stringify(value),
      ...more,
    }));
    return (await this.store.append(this.#world.queue.name, all, HOUR_MS)).map((length) => length ?? 'refused');
  }

  /** Repeats the writes to locked jobs. */
  async post(ids: readonly (string | undefined)[], value: unknown, more: Partial<InboxWrite> = {}): Promise<unknown[]> {
    const results = new Map<string | undefined, InboxResult>();
    const left = (): InboxWrite[] =>
      ids
        .filter((id) => (results.get(id) ?? 'locked') === 'locked')
        .map((id) => ({ id: id!, record: JSON.stringify(value), isUrgent: false, ...more }));
    await this.#world.until('the jobs to be unlocked', async () => {
      const writes = left();
      const posted = await this.store.post(this.#world.queue.name, writes);
      for (const [index, { id }] of writes.entries()) results.set(id, posted[index]!);
      return left().length === 0;
    });
    return ids.map((id) => results.get(id));
  }

  async records(id: string | undefined, list: JournalRead['list'], from = 0): Promise<string[]> {
    const { records, complete } = await this.store.load(this.#world.queue.name, [{ id: id!, list, from }]);
    const found = records[0]!;
    expectThat(complete === 1 || found.length > 0, 'an incomplete page is empty');
    return complete === 1 ? [...found] : [...found, ...(await this.records(id, list, from + found.length))];
  }

  async read(id: string | undefined, list: JournalRead['list'], from = 0): Promise<unknown[]> {
    return (await this.records(id, list, from)).map((record) => JSON.parse(record));
  }
}

/** On a backend without workflows, the case only checks that `workflow()` fails with `unsupported`. */
export function workflowCase(name: string, run: (world: QueueWorld) => Promise<void>): EngineCase {
  return {
    name: `workflow: ${name}`,
    async run(subject) {
      let isSupported = false;
      await withClients(subject, 1, async ({ shared }) => {
        isSupported = shared.backend.queues !== undefined;
        if (!isSupported)
          await expectCode(async () => shared.workflow('x', async () => {}), 'unsupported', 'workflow()');
      });
      if (isSupported) await queueCase(name, run).run(subject);
    },
  };
}

/** Defines a case that needs streams too. A custom backend may have workflows without them. */
export const eventCase = (name: string, run: (world: QueueWorld) => Promise<void>): EngineCase =>
  workflowCase(name, (world) => {
    const { shared } = world.client;
    if (shared.backend.streams !== undefined) return run(world);
    return expectCode(async () => shared.stream('x'), 'unsupported', 'stream()');
  });

export const listCase = (
  name: string,
  run: (worker: ManualWorker, lists: Lists, world: QueueWorld) => Promise<void>,
): EngineCase => workflowCase(name, (world) => run(new ManualWorker(world), new Lists(world), world));
