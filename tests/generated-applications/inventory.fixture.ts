/** Looks for tokens as an operator would, through the public API alone. */
import type { Problem, StreamEvent, WorkflowRunInfo } from '@quorate/engines';
import type { Application } from './application.fixture.ts';
import { targetOf } from './calls.fixture.ts';
import { STREAMS, type Target } from './plan.fixture.ts';

export const RUN_IDS = ['a', 'b'] as const;
export type WorkflowName = 'orders' | 'digests';

export interface Sighting {
  readonly token: string;
  readonly state: 'pending' | 'failed' | 'discarded';
  /** The name of a queue or outbox, `workflow/id` of a run, or `stream/group`. */
  readonly place: string;
  readonly holder: 'queue' | 'intake' | 'run' | 'inbox' | 'partition' | 'dead events' | 'outbox';
  readonly error?: string | undefined;
  /** The problem that must report it, if it has failed. */
  readonly problem?: Pick<Problem, 'feature' | 'name'>;
}

export interface Group {
  readonly stream: ReturnType<Application['stream']>;
  readonly name: string;
  readonly isTrigger: boolean;
  /** The positions of the events that it has handled. */
  readonly handled: readonly number[];
}

export interface Inventory {
  readonly sightings: readonly Sighting[];
  /** By `workflow/id`. */
  readonly runs: ReadonlyMap<string, WorkflowRunInfo>;
  readonly groups: readonly Group[];
  /** An outbox lists only its dead letters, and counts the other messages. */
  readonly outbox: { readonly waiting: number; readonly heldKeys: readonly string[] };
}

const tokensIn = (value: unknown): string[] =>
  Array.from((JSON.stringify(value) ?? '').matchAll(/"(t\d+)"/g), ([, token]) => token!);

export async function inventoryOf(application: Application): Promise<Inventory> {
  const search = new Search(application);
  await search.streams();
  await Promise.all([search.queues(), search.workflow('orders'), search.workflow('digests'), search.messages()]);
  return search;
}

class Search implements Inventory {
  readonly sightings: Sighting[] = [];
  readonly runs = new Map<string, WorkflowRunInfo>();
  readonly groups: Group[] = [];
  outbox: Inventory['outbox'] = { waiting: 0, heldKeys: [] };
  readonly #application: Application;
  /** The token of each event, by `stream/position`. */
  readonly #events = new Map<string, string>();

  constructor(application: Application) {
    this.#application = application;
  }

  #has(target: Target): boolean {
    return this.#application.setting.shape.targets.includes(target);
  }

  async streams(): Promise<void> {
    const { shape, ledger, prefix } = this.#application.setting;
    for (const name of [...(shape.hasTriggers ? STREAMS : []), ...(this.#has('audit') ? (['events'] as const) : [])]) {
      const stream = this.#application.stream(name);
      const [events, groups] = await Promise.all([Array.fromAsync(stream.read()), stream.groups()]);
      for (const { position, body } of events) this.#events.set(`${stream.name}/${position}`, body);
      for (const group of groups) {
        const target = group.owner?.name.slice(prefix.length) ?? 'audit';
        const isOwn = ({ body }: StreamEvent<string>): boolean => targetOf(ledger.sendings.get(body)!.input) === target;
        const isHandled = ({ partition, position }: StreamEvent): boolean =>
          position <= group.partitions[partition]!.position;
        const handled = events.filter(isHandled).map(({ position }) => position);
        this.groups.push({ stream, name: group.name, isTrigger: name !== 'events', handled });
        const where = {
          place: `${stream.name}/${group.name}`,
          problem: { feature: 'stream', name: stream.name },
        } as const;
        for (const event of events.filter((each) => isOwn(each) && !isHandled(each))) {
          const { state, error } = group.partitions[event.partition]!;
          const found = state === 'stopped' ? ({ state: 'failed', error } as const) : ({ state: 'pending' } as const);
          this.sightings.push({ ...where, ...found, token: event.body, holder: 'partition' });
        }
        if (events.length === 0) continue;
        for (const { body, failure } of (await Array.fromAsync(stream.deadLetters(group.name).read())).filter(isOwn))
          this.sightings.push({ ...where, token: body, state: 'failed', holder: 'dead events', error: failure?.error });
      }
    }
  }

  async queues(): Promise<void> {
    const { shared, setting, jobs } = this.#application;
    for (const counts of await shared.queues()) {
      const { name: place } = counts;
      // The jobs of these queues are runs.
      if (!place.includes(setting.prefix) || place.startsWith('workflow/')) continue;
      const name = place.slice(place.indexOf(setting.prefix));
      const problem = { feature: name === jobs.name ? 'queue' : 'workflow', name } as const;
      const holder = place === jobs.name ? 'queue' : 'intake';
      for (const jobState of ['waiting', 'delayed', 'running', 'dead'] as const) {
        if (counts[jobState] === 0) continue;
        const state = jobState === 'dead' ? 'failed' : 'pending';
        for (const { id, data, error } of (await shared.admin.queue(place).list(jobState, { limit: 100 })).jobs) {
          // A cancellation has no value, so its token is that of its event.
          const { event } = Object(data);
          const cause = event && this.#events.get(`${event.stream}/${event.position}`);
          for (const token of data === 'tick' ? [id] : new Set([...tokensIn(data), ...tokensIn(cause)]))
            this.sightings.push({ token, state, place, holder, error, problem });
        }
      }
    }
  }

  async workflow(name: WorkflowName): Promise<void> {
    if (!this.#has(name)) return;
    const workflow = this.#application[name];
    for (const run of await Promise.all(RUN_IDS.map((id) => workflow.get(id)))) {
      if (run === undefined) continue;
      const place = `${name}/${run.id}`;
      this.runs.set(place, run);
      const where = { place, error: run.error, problem: { feature: 'workflow', name: workflow.name } } as const;
      const state = this.#stateOf(place, run);
      const received = run.steps.filter(({ isSuperseded }) => !isSuperseded).map(({ result }) => result);
      // A completed run must have handled whatever it has received.
      if (state !== undefined)
        for (const token of tokensIn([run.input, received]))
          this.sightings.push({ ...where, token, state, holder: 'run' });
      for (const signal of run.signals) {
        // After a completion or a cancellation, a signal with `startWith` belongs to the next run.
        const followsCancellation = state === 'discarded' && signal.sentAt > run.cancelledAt!;
        if ((state === undefined || followsCancellation) && signal.name === 'item') continue;
        this.sightings.push({ ...where, token: signal.value as string, state: state ?? 'discarded', holder: 'inbox' });
      }
    }
  }

  #stateOf(place: string, { state }: WorkflowRunInfo): Sighting['state'] | undefined {
    if (state === 'completed') return undefined;
    if (state === 'queued' || state === 'running' || state === 'waiting') return 'pending';
    // A run that nobody has cancelled has missed its deadline.
    return state === 'cancelled' && this.#application.setting.ledger.cancelled.has(place) ? 'discarded' : 'failed';
  }

  async messages(): Promise<void> {
    if (!this.#has('outbox')) return;
    const { outbox, shared } = this.#application;
    const [deadLetters, statuses] = await Promise.all([outbox.deadLetters(), shared.outboxes()]);
    const where = { place: outbox.name, holder: 'outbox', problem: { feature: 'outbox', name: outbox.name } } as const;
    for (const { body, why } of deadLetters)
      this.sightings.push({ ...where, token: body, state: 'failed', error: why });
    this.outbox = {
      waiting: statuses.find(({ name }) => name === outbox.name)?.waiting ?? 0,
      heldKeys: deadLetters.filter(({ holdsKey }) => holdsKey).map(({ key }) => key),
    };
  }
}
