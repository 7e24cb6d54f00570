/** An actor that watches keys from the current or a past revision, cancels and resumes, and falls behind compaction. */
import { type Client, CompactedError, CoreError, type Watcher } from '@quorate/cluster/client';
import { WatchCheck, type Watched } from '../checks/watch-check.ts';
import type { ActorContext } from './actor-context.ts';

export class Observer {
  readonly #context: ActorContext;
  readonly #client: Client;
  readonly #name: string;
  #check: WatchCheck | undefined;
  #watcher: Watcher | undefined;
  #closed = false;

  constructor(context: ActorContext, client: Client, nth: number) {
    this.#context = context;
    this.#client = client;
    this.#name = `${context.name}/w${nth}`;
  }

  /** Number of changes that the watcher has yet to receive. */
  get outstanding(): number {
    return this.#check?.outstanding ?? 0;
  }

  describe(): string {
    const { watched, next, outstanding } = this.#check!;
    const { from, to, without } = watched;
    const filter = without === undefined ? '' : ` without ${without}`;
    return `${this.#name} watches ${JSON.stringify([from, to])}${filter} from revision ${next} and is missing ${outstanding} changes`;
  }

  async run(): Promise<void> {
    const { random } = this.#context;
    while (!this.#closed) {
      const watched: Watched = {
        name: this.#name,
        ...random.pick([
          { from: 'k', to: 'l' },
          { from: 'k0', to: undefined },
          { from: '\0', to: '\0' },
        ]),
        previous: random.chance(0.5),
        without: random.pick([undefined, undefined, 'puts', 'deletes']),
      };
      const { reference, revisions } = this.#context.parts;
      const past = random.chance(0.5) ? Math.max(1, revisions.floor().revision - random.below(100)) : 0;
      this.#check = new WatchCheck(reference, this.#context.parts.violations, watched, past);
      await this.#follow(random.between(1, 4));
    }
  }

  /** Watches the same keys `times` times, each time resuming where the previous watch ended. */
  async #follow(times: number): Promise<void> {
    for (let left = times; left > 0 && !this.#closed; left--) {
      if (left < times) this.#context.parts.world.mark('watch resumed by its reader');
      try {
        await this.#watchFor(this.#context.random.exponential(1500));
      } catch (error) {
        if (error instanceof CompactedError) this.#compacted(error);
        else if (!(error instanceof CoreError)) throw error;
        else await this.#context.sleep(50);
      }
    }
  }

  async #watchFor(ms: number): Promise<void> {
    const check = this.#check!;
    const { from, to, previous, without } = check.watched;
    const { random } = this.#context;
    const keys = to === undefined ? from : { from: from === '\0' ? '' : from, ...(to === '\0' ? {} : { to }) };
    const watcher = this.#client.watch(keys, {
      ...(check.next > 0 ? { fromRevision: check.next } : {}),
      ...(without === undefined ? {} : { without }),
      previous,
      progress: random.chance(0.5),
      bufferedMax: random.pick([1, 256]),
    });
    this.#watcher = watcher;
    if (this.#closed) watcher.close();
    const started = watcher.started.then((next) => {
      if (check.next === 0) check.next = next;
    });
    started.catch(() => {});
    const isSlow = random.chance(0.2);
    // After the fault phase the watch stays open, so that the liveness check can wait for all its events.
    const timer = this.#context.sleep(ms).then(() => {
      if (!this.#context.isOver()) watcher.close();
    });
    for await (const batch of watcher) {
      if (check.next === 0) check.next = await watcher.started;
      check.seen(batch);
      this.#context.parts.permissions?.eventsReceived(this.#context.name, check.watched, batch);
      if (isSlow && !this.#context.isOver()) await this.#context.sleep(random.below(200));
      if (random.chance(0.1)) watcher.requestProgress();
    }
    await timer;
  }

  #compacted({ requestedRevision, compactRevision }: CompactedError): void {
    const check = this.#check!;
    this.#context.parts.world.mark('watch resumed after compaction');
    check.compacted(requestedRevision, compactRevision);
    check.next = Math.max(check.next, compactRevision);
  }

  close(): void {
    this.#closed = true;
    this.#watcher?.close();
  }
}
