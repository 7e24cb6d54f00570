/** Merges all observations of one run into a single stream. */
import type { CreateKernel } from '@quorate/cluster/raft';
import type { Fault } from '@quorate/sim/nemesis';
import type { WorldObservation } from '@quorate/sim/world';
import type { CoreObservation } from '../observation.ts';
import type { Violation } from '../violations.ts';
import type { Recorded } from '../workload/operation-log.ts';
import { KernelWatch } from './kernel-watch.ts';

export class RunWatch {
  readonly #nowMs: () => number;
  readonly #observe: (observation: CoreObservation) => void;
  readonly #kernels: KernelWatch;

  constructor(nowMs: () => number, observe: (observation: CoreObservation) => void) {
    this.#nowMs = nowMs;
    this.#observe = observe;
    this.#kernels = new KernelWatch(nowMs, observe);
  }

  /** Wraps the kernel factory `create` so that its kernels are observed. */
  kernelsOf(name: string, create: CreateKernel): CreateKernel {
    return (options, restart, now) => this.#kernels.watch(name, options.id, create(options, restart, now));
  }

  observed(observation: WorldObservation): void {
    this.#observe(observation);
    if (observation.kind === 'process' && observation.state === 'down') this.#kernels.ended(observation.node);
  }

  called({ call: id, client, text, outcome, answer, error }: Recorded): void {
    const atMs = this.#nowMs();
    if (outcome === 'pending') this.#observe({ kind: 'call', atMs, id, client, text });
    else this.#observe({ kind: 'return', atMs, id, outcome, answer: answer ?? error?.message ?? '' });
  }

  faultChanged(fault: Fault, phase: 'begins' | 'ends', place: number): void {
    this.#observe({ kind: 'fault', atMs: this.#nowMs(), phase, fault, place });
  }

  healed(): void {
    this.#observe({ kind: 'healed', atMs: this.#nowMs() });
  }

  violated(violation: Violation): void {
    this.#observe({ kind: 'violation', atMs: violation.timeMs, ...violation });
  }
}
