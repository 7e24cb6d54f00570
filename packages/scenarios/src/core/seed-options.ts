import type { Fault, FaultFamily } from '@quorate/sim/nemesis';
import type { WorldOptions } from '@quorate/sim/world';
import type { Intervention } from './intervention.ts';
import type { CoreObservation } from './observation.ts';
import type { Scenario } from './scenario.ts';
import type { Violation } from './violations.ts';
import type { Outcome } from './workload/operation-log.ts';

export interface SeedOptions {
  readonly seed: string;
  readonly nodes: number;
  /** The kinds of fault from which the seed chooses. */
  readonly families: readonly FaultFamily[];
  /** Length of the fault phase in simulated seconds. */
  readonly seconds: number;
  /** Explicit faults that replace those derived from the seed. */
  readonly faults?: readonly Fault[] | undefined;
  /** Zero-based indexes of faults to skip. */
  readonly withoutFaults?: readonly number[] | undefined;
  /** Manual actions on nodes, in addition to the faults. */
  readonly interventions?: readonly Intervention[] | undefined;
  /** Overrides for settings that are otherwise derived from the seed. */
  readonly scenario?: Scenario | undefined;
  /** Receives a trace of every event, message and log line. */
  readonly onTrace?: ((line: string) => void) | undefined;
  /** Receives observations during the run. Observing does not change the run. */
  readonly onObservation?: ((observation: CoreObservation) => void) | undefined;
  /** How the simulator executes the run. These options do not change the result. */
  readonly world?: Pick<WorldOptions, 'guard' | 'drain'> | undefined;
}

export interface SeedResult {
  readonly seed: string;
  /** A hash of everything that happened, as 16 hex digits. */
  readonly digest: string;
  readonly simulatedMs: number;
  readonly events: number;
  /** Number of committed log entries. */
  readonly entries: number;
  readonly faults: readonly Fault[];
  /** Number of injected faults by kind. */
  readonly injected: ReadonlyMap<string, number>;
  /** How often the run reached each named situation, such as `leader changed`. */
  readonly marks: ReadonlyMap<string, number>;
  readonly operations: ReadonlyMap<string, Readonly<Record<Outcome, number>>>;
  readonly violations: readonly Violation[];
}
