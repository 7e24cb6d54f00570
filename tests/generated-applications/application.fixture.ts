/** One process of a generated application. It follows the manual, so every token that vanishes is Quorate's fault. */
import type { Coordinator, EngineError, WorkflowScope } from '@quorate/engines';
import { actionOf, targetOf } from './calls.fixture.ts';
import type { Ledger } from './ledger.fixture.ts';
import { type Input, type Shape, STREAMS, type StreamName, type Target } from './plan.fixture.ts';

const RETRIES = { attemptsMax: 2, retryDelayMs: () => 50 };
const DIGEST_MS = 300;

/** What all processes of one trial have in common. */
export interface Setting {
  readonly shape: Shape;
  readonly ledger: Ledger;
  /** Begins every name, so that trials can share a backend. */
  readonly prefix: string;
  /** How calls without a caller can be made, besides triggers. */
  readonly offers: readonly ('transaction' | 'sql')[];
  readonly timing: { readonly ttlMs: number; readonly pollMs: number | undefined };
  /** Sends the input that a handler forwards. */
  send(application: Application, input: Input): Promise<void>;
}

export class Application {
  readonly shared: Coordinator;
  readonly setting: Setting;
  readonly jobs;
  readonly orders;
  readonly parcels;
  readonly digests;

  constructor(shared: Coordinator, setting: Setting) {
    const { prefix, shape } = setting;
    this.shared = shared;
    this.setting = setting;
    this.jobs = shared.queue<string>(`${prefix}jobs`);
    this.parcels = shared.workflow(
      `${prefix}parcels`,
      (wf: WorkflowScope, token: string) => this.#pack(wf, token),
      RETRIES,
    );
    this.orders = shared.workflow(`${prefix}orders`, (wf: WorkflowScope, token: string) => this.#order(wf, token), {
      ...RETRIES,
      whenFailed: shape.orders.whenFailed,
    });
    this.digests = shared.workflow(`${prefix}digests`, (wf: WorkflowScope, _: string) => this.#digest(wf), RETRIES);
  }

  get outbox() {
    return this.shared.outbox<string>(`${this.setting.prefix}outbox`);
  }

  /** The body of an event is its token. The stream `events` is that of `audit`, and `payments` that of `waitFor`. */
  stream(name: StreamName | 'events' | 'payments') {
    return this.shared.stream<string>(`${this.setting.prefix}${name}`, { partitions: this.setting.shape.partitions });
  }

  work({ hasTriggers }: { readonly hasTriggers: boolean }): void {
    const { shape, ledger, timing } = this.setting;
    const has = (target: Target): boolean => shape.targets.includes(target);
    const options = { ...RETRIES, ...timing, ...(shape.skipsPoisoned && { whenPoisoned: 'skip' as const }) };
    // A scheduled job has its time in its ID.
    if (has('jobs')) this.jobs.work(({ id, data }) => this.#handle('jobs', data === 'tick' ? id : data), options);
    if (has('orders')) this.orders.work(timing);
    if (has('orders') && shape.orders.hasChild) this.parcels.work(timing);
    if (has('digests')) this.digests.work(timing);
    if (has('audit')) this.stream('events').consume('audit', ({ body }) => this.#handle('audit', body), options);
    if (has('outbox')) {
      const { pollMs: _, ...relayOptions } = options;
      void this.outbox.relay(({ body }) => this.#handle('outbox', body), relayOptions);
    }
    if (!hasTriggers) return;
    ledger.triggersSince ??= ledger.tick();
    for (const target of (['jobs', 'orders', 'digests'] as const).filter(has)) {
      const decide = ({ body }: { readonly body: string }): never => {
        const { input } = ledger.sendings.get(body)!;
        if (targetOf(input) !== target) return undefined as never;
        ledger.reach('triggers');
        return actionOf(input) as never;
      };
      for (const name of STREAMS) this[target].on(this.stream(name), decide, { ...options, from: shape.triggersFrom });
    }
  }

  async #handle(target: Target, token: string, key?: string): Promise<void> {
    const { ledger } = this.setting;
    ledger.reach(target);
    const forwarded = ledger.sendings.get(token)?.input.forwards;
    if (forwarded !== undefined)
      await this.setting.send(this, forwarded).catch((error: EngineError) => {
        if (error.retryable) throw error;
      });
    ledger.apply(token, key);
  }

  async #order(wf: WorkflowScope, token: string): Promise<void> {
    const { ledger, shape } = this.setting;
    const { waitsFor, waits, timeoutMs, hasChild, forgetsAwait } = shape.orders;
    const reserve = (): Promise<void> =>
      wf.step('reserve', ({ key }) => this.#handle('orders', token, key), {
        compensate: ({ undoes }) => ledger.compensate(token, undoes),
      });
    if (forgetsAwait) return void reserve();
    await reserve();
    for (let count = 1; count <= waits; count++) {
      const payment =
        waitsFor === 'signals'
          ? await wf.receive<string>('signal', { timeoutMs })
          : (await wf.waitFor(`payment ${count}`, this.stream('payments'), { key: wf.id, timeoutMs }))?.body;
      if (payment === undefined) break;
      await wf.step(`book ${count}`, ({ key }) => this.#handle('orders', payment, key));
    }
    if (hasChild) await wf.child('parcel', this.parcels, token);
    else await this.#pack(wf, token);
  }

  #pack(wf: WorkflowScope, token: string): Promise<void> {
    const { ledger } = this.setting;
    return wf.step('ship', ({ key }) => {
      ledger.reach('shipping');
      ledger.apply(`parcel of ${token}`, key);
    });
  }

  async #digest(wf: WorkflowScope): Promise<void> {
    const items = [(await wf.receive<string>('item'))!];
    const dueMs = wf.now() + DIGEST_MS;
    while (items.length < this.setting.shape.digestSize) {
      const item = await wf.receive<string>('item', { timeoutMs: Math.max(0, dueMs - wf.now()) });
      if (item === undefined) break;
      items.push(item);
    }
    await wf.step('send', async ({ key }) => {
      for (const item of items) await this.#handle('digests', item, key);
    });
  }
}
