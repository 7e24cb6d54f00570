import { Instant, type Kernel } from '@quorate/patterns/base';

/** Local work started by an effect. It completes after `ms` with `input`, and is never lost or duplicated. */
export interface Work<I> {
  readonly ms: number;
  readonly input: I;
}

/** Wraps a kernel and simulates its local work. `work` is called exactly once for each effect. */
export class KernelWithWork<I extends object, E> implements Kernel<I, E> {
  readonly #kernel: Kernel<I, E>;
  readonly #tick: I;
  readonly #work: (effect: E, now: number) => readonly Work<I>[];
  #now = 0;
  #pending: { readonly endsAt: number; readonly input: I }[] = [];

  constructor(kernel: Kernel<I, E>, tick: I, work: (effect: E, now: number) => readonly Work<I>[]) {
    this.#kernel = kernel;
    this.#tick = tick;
    this.#work = work;
  }

  get deadline(): Instant | undefined {
    const { deadline = Number.POSITIVE_INFINITY } = this.#kernel;
    const next = this.#pending.reduce((least, { endsAt }) => Math.min(least, endsAt), deadline);
    return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
  }

  step(input: I, now: Instant, out: E[]): void {
    this.#deliver(input, now, out);
    if (input !== this.#tick) return;
    const due = this.#pending.filter(({ endsAt }) => endsAt <= now);
    this.#pending = this.#pending.filter(({ endsAt }) => endsAt > now);
    for (const ended of due) this.#deliver(ended.input, now, out);
  }

  #deliver(input: I, now: Instant, out: E[]): void {
    const effects: E[] = [];
    this.#kernel.step(input, now, effects);
    // A kernel may accept a NaN time for an input that does not use it. Keep the last valid time in that case.
    if (Number.isFinite(now)) this.#now = now;
    for (const effect of effects) {
      for (const work of this.#work(effect, this.#now))
        this.#pending.push({ endsAt: this.#now + work.ms, input: work.input });
      out.push(effect);
    }
  }
}
