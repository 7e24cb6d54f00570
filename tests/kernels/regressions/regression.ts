import type { Mutation } from '@quorate/scenarios/mutants';

/** A past bug, expressed as a mutation that reverts its fix. */
export interface Regression extends Mutation {
  readonly family: string;
  readonly kernel: string;
}
