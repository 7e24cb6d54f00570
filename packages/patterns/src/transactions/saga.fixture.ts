/**
 * An in-memory log that can crash, and services that honour idempotency keys and can fail in every way a network
 * allows.
 */
import { type SagaLog, type SagaPlan, type SagaRecord, SagaRefusal, type SagaStep } from './index.ts';

export class Crash extends Error {}

export class MemorySagaLog<I, R> implements SagaLog<I, R> {
  readonly records: SagaRecord<I, R>[] = [];
  /** Crash at this append, counted from 1 over the log's life: before or after the record is durable. */
  crashAt = 0;
  crashesAfter = false;
  appends = 0;

  async read(): Promise<readonly SagaRecord<I, R>[]> {
    return this.records.slice();
  }

  async append(_saga: string, position: number, record: SagaRecord<I, R>): Promise<boolean> {
    this.appends += 1;
    if (this.appends === this.crashAt && !this.crashesAfter) throw new Crash('before the record');
    if (position !== this.records.length) return false;
    this.records.push(structuredClone(record));
    if (this.appends === this.crashAt) throw new Crash('after the record');
    return true;
  }
}

/**
 * How a service handles a request. `refused`: a permanent rejection under this key. `busy`: a transient rejection
 * before the key is checked. `lost-request` and `lost-answer`: no response arrives.
 */
export type Behaviour = 'ok' | 'refused' | 'busy' | 'lost-request' | 'lost-answer';

/** Simulated services and their effects. Each scripted behaviour is used once, after which requests succeed. */
export class Services {
  readonly behaviours = new Map<string, Behaviour[]>();
  /** The names of the steps that took effect, in order. `-name` is a compensation. */
  readonly effects: string[] = [];
  readonly calls: string[] = [];
  readonly #answered = new Map<string, 'done' | 'void' | 'refused'>();

  async do(name: string, key: string): Promise<string> {
    this.#meet(name, key, () => {
      if (this.#answered.get(key) === 'void') throw new SagaRefusal('cancelled before');
      if (this.#answered.has(key)) return;
      this.#answered.set(key, 'done');
      this.effects.push(name);
    });
    return `${name}!`;
  }

  async undo(name: string, key: string, undoes: string): Promise<void> {
    this.#meet(`-${name}`, key, () => {
      if (this.#answered.has(key)) return;
      this.#answered.set(key, 'done');
      if (this.#answered.get(undoes) === 'done') this.effects.push(`-${name}`);
      this.#answered.set(undoes, 'void');
    });
  }

  #meet(name: string, key: string, act: () => void): void {
    this.calls.push(key);
    const behaviour = this.behaviours.get(name)?.shift() ?? 'ok';
    const isKnown = this.#answered.has(key);
    if ((behaviour === 'refused' && !isKnown) || this.#answered.get(key) === 'refused') {
      this.#answered.set(key, 'refused');
      throw new SagaRefusal(`${name} is refused`);
    }
    if (behaviour === 'busy') throw Object.assign(new Error(`${name} is busy`), { outcome: 'not-applied' });
    if (behaviour !== 'lost-request') act();
    if (behaviour !== 'ok' && behaviour !== 'refused') throw new Error(`${name} did not answer`);
  }
}

/** Two compensatable steps, a pivot and two retriable ones, unless told otherwise. */
export function stepsOf(services: Services, kinds: string = 'ccprr'): SagaStep<string, string>[] {
  return [...kinds].map((kind, i) => {
    const name = `${kind}${i}`;
    const run = (_scope: unknown, { key }: { key: string }): Promise<string> => services.do(name, key);
    if (kind !== 'c') return { kind: kind === 'p' ? 'pivot' : 'retriable', name, run };
    return {
      kind: 'compensatable',
      name,
      run,
      compensate: (_scope, { key, undoes }) => services.undo(name, key, undoes),
    };
  });
}

/** Returns the effects that have not been compensated. */
export function inForce(effects: readonly string[]): string[] {
  return effects.filter((name) => !name.startsWith('-') && !effects.includes(`-${name}`));
}

export function namesOf<I, R>(plan: SagaPlan<I, R>): string[] {
  return plan.steps.map(({ name }) => name);
}
