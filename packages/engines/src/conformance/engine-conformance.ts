import { holderCases } from './holders.ts';
import { jobCases } from './jobs.ts';
import { listCases } from './lists.ts';
import { onceCases } from './once.ts';
import { outboxCases } from './outboxes.ts';
import { registryCases } from './registry.ts';
import { sagaCases } from './sagas.ts';
import { shareCases } from './shares.ts';
import { storeCases } from './stores.ts';
import type { EngineCase } from './subject.ts';
import { troubleCases } from './troubles.ts';

/**
 * The test cases that every backend must pass. They depend on no test runner and no real clock, so they run against
 * real servers and in simulation.
 */
export const engineConformance: readonly EngineCase[] = [
  ...holderCases,
  ...troubleCases,
  ...storeCases,
  ...onceCases,
  ...shareCases,
  ...outboxCases,
  ...sagaCases,
  ...registryCases,
  ...jobCases,
  ...listCases,
];
