import { MemoryBudgets, processMemory } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../async/time.ts';
import { isProcessEnv } from './real-env.ts';
import { stateOf } from './shared-state.ts';

const SIMULATED_HEAP_BYTES = 2 ** 32;

/** Each simulated process has budgets of its own, so that neither the machine nor another simulation affects it. */
export const memoryOf = (env: EngineEnv): MemoryBudgets =>
  isProcessEnv(env) ? processMemory() : stateOf(env, MemoryBudgets, () => new MemoryBudgets(SIMULATED_HEAP_BYTES));
