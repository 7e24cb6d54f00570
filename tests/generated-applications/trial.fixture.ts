/** Runs one plan on a host, and checks the rule twice: after the plan's steps, and after the operator's repairs. */
import { inspect } from 'node:util';
import type { Coordinator } from '@quorate/engines';
import { Application, type Setting } from './application.fixture.ts';
import { type Verdict, verdictOn } from './checker.fixture.ts';
import { inventoryOf } from './inventory.fixture.ts';
import { Ledger } from './ledger.fixture.ts';
import { needsStandstill, operate, repair } from './operator.fixture.ts';
import { type Input, type Plan, STREAMS, type Step } from './plan.fixture.ts';
import { send } from './sending.fixture.ts';

export interface Process {
  readonly shared: Coordinator;
  crash(): Promise<void>;
  close(): Promise<void>;
}

/** The sandbox, or a real backend. */
export interface Host extends Pick<Setting, 'prefix' | 'offers' | 'timing'> {
  /** How long the work may take to come to rest. */
  readonly patienceMs: number;
  now(): number;
  sleep(ms: number): Promise<void>;
  start(): Process;
  /** Sets the share of responses that are lost, if the host can lose them. */
  lose?(rate: number): void;
}

export interface Outcome extends Verdict {
  readonly log: readonly string[];
}

const SCHEDULE_MS = 1000;
/** The first pause before an inventory. Most work has come to rest by then. */
const REST_MS = 1500;
/** Longer than a request that a crashed process has sent is in flight. */
const IN_FLIGHT_MS = 50;

export function report({ seed, shape }: Plan, { faults, log }: Outcome): string {
  const command = `QUORATE_SEED=${seed} npx vitest run tests/generated-applications/accounting.test.ts -t generated`;
  return [`seed ${seed}:`, ...faults, JSON.stringify(shape), ...log, command].join('\n');
}

export class Trial {
  readonly #plan: Plan;
  readonly #host: Host;
  readonly #setting: Setting;
  /** The process that sends the inputs, and that of the operator. It has no workers, and never crashes. */
  readonly #client: Application;
  readonly #workers: Process[] = [];
  #hasTriggers: boolean;
  #hasGroups = false;

  constructor(plan: Plan, host: Host) {
    const { prefix, offers, timing } = host;
    this.#plan = plan;
    this.#host = host;
    this.#setting = { shape: plan.shape, ledger: new Ledger(() => host.now()), prefix, offers, timing, send };
    this.#client = new Application(host.start().shared, this.#setting);
    this.#hasTriggers = plan.shape.hasTriggers && !plan.shape.addsTriggers;
  }

  async run(): Promise<Outcome> {
    const { log } = this.#setting.ledger;
    try {
      return { ...(await this.#drive()), log };
    } catch (error) {
      return { faults: [inspect(error)], findings: [], log };
    }
  }

  async #drive(): Promise<Verdict> {
    const { ledger, shape } = this.#setting;
    const endSchedule = shape.hasSchedule ? await this.#schedule() : undefined;
    this.#startWorkers();
    for (const step of this.#plan.steps) await this.#perform(step);
    if (shape.hasTriggers && !this.#hasTriggers) await this.#perform({ kind: 'deploy', meanwhile: [] });
    this.#host.lose?.(0);
    await endSchedule?.();
    const first = await this.#verdict(false);
    if (first.faults.length > 0) return first;
    ledger.note('the repairs begin');
    ledger.down.clear();
    const { faults, findings } = await this.#verdict(true);
    return { faults, findings: [...first.findings, ...findings] };
  }

  async #perform(step: Step): Promise<void> {
    const { ledger, shape } = this.#setting;
    this.#host.lose?.(shape.lossRate);
    if (step.kind === 'wait') return this.#host.sleep(step.ms);
    if (step.kind === 'send') return this.#send(step.input);
    ledger.note(JSON.stringify({ ...step, meanwhile: undefined }));
    this.#host.lose?.(0);
    switch (step.kind) {
      case 'outage':
        return void ledger.down.add(step.dependency);
      case 'recovery':
        return void ledger.down.delete(step.dependency);
      case 'crash':
        await this.#awaitGroups();
        await this.#workers[step.process]!.crash();
        this.#workers[step.process] = this.#startWorker();
        return;
      case 'deploy':
        return this.#withoutWorkers(async () => {
          for (const input of step.meanwhile) await this.#send(input);
          this.#hasTriggers = shape.hasTriggers;
        });
      default:
        if (!needsStandstill(step)) return operate(this.#client, step);
        return this.#withoutWorkers(() => operate(this.#client, step));
    }
  }

  async #send(input: Input): Promise<void> {
    this.#setting.ledger.note(JSON.stringify(input));
    // Nothing is owed for a call that has rejected.
    await send(this.#client, input).catch(() => {});
  }

  #startWorker(): Process {
    const process = this.#host.start();
    new Application(process.shared, this.#setting).work({ hasTriggers: this.#hasTriggers });
    return process;
  }

  #startWorkers(): void {
    while (this.#workers.length < this.#plan.shape.processes) this.#workers.push(this.#startWorker());
  }

  async #withoutWorkers(action: () => Promise<void>): Promise<void> {
    await this.#awaitGroups();
    await Promise.all(this.#workers.splice(0).map((worker) => worker.close()));
    await this.#host.sleep(IN_FLIGHT_MS);
    await action();
    this.#startWorkers();
  }

  /** A process that ends before it has stored anything leaves no trace of its call of `on()`. */
  async #awaitGroups(): Promise<void> {
    if (!this.#hasTriggers || this.#hasGroups) return;
    const count = this.#plan.shape.targets.filter((target) => target !== 'audit' && target !== 'outbox').length;
    for (const name of STREAMS)
      await this.#until(
        `the groups of ${name}`,
        async () => (await this.#client.stream(name).groups()).length === count,
      );
    this.#hasGroups = true;
  }

  async #until(what: string, condition: () => Promise<boolean>): Promise<void> {
    const deadline = this.#host.now() + this.#host.patienceMs;
    for (let pauseMs = 10; !(await condition()); pauseMs = Math.min(2 * pauseMs, 500)) {
      if (this.#host.now() > deadline) throw new Error(`waited in vain for ${what}`);
      await this.#host.sleep(pauseMs);
    }
  }

  /** Stores a schedule. Returns a function that deletes it, once it has reached the present. */
  async #schedule(): Promise<() => Promise<void>> {
    const { schedules } = this.#client.jobs;
    await schedules.put('tick', { everyMs: SCHEDULE_MS, input: 'tick', missed: 'all', overlap: 'allow' });
    const firstMs = (Math.floor(this.#host.now() / SCHEDULE_MS) + 1) * SCHEDULE_MS;
    return async () => {
      const endMs = this.#host.now();
      await this.#until('the schedule', async () => (await schedules.get('tick'))!.nextAt[0]!.getTime() > endMs);
      await schedules.delete('tick');
      const length = Math.floor((endMs - firstMs) / SCHEDULE_MS) + 1;
      const idOf = (_: unknown, index: number): string =>
        `tick@${new Date(firstMs + index * SCHEDULE_MS).toISOString()}`;
      this.#setting.ledger.ticks = Array.from({ length }, idOf);
    };
  }

  /** An inventory is no snapshot, and can miss work that is moving. So only a fault that lasts counts. */
  async #verdict(isRepaired: boolean): Promise<Verdict> {
    const client = this.#client;
    const deadline = this.#host.now() + this.#host.patienceMs;
    for (let restMs = REST_MS; ; restMs = Math.min(2 * restMs, this.#host.patienceMs / 8)) {
      if (isRepaired) await repair(client, await inventoryOf(client));
      await this.#host.sleep(restMs);
      const inventory = await inventoryOf(client);
      const hasFailures = inventory.sightings.some(({ state }) => state === 'failed');
      const problems = hasFailures ? await client.shared.admin.problems() : [];
      const { faults, findings } = verdictOn({ setting: this.#setting, inventory, problems, isRepaired });
      if (faults.length === 0) return { faults, findings };
      if (this.#host.now() <= deadline) continue;
      this.#setting.ledger.note(
        JSON.stringify({ ...inventory, runs: [...inventory.runs], groups: undefined, problems }),
      );
      return { faults, findings };
    }
  }
}
