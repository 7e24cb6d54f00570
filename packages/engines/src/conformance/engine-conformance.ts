import { actorStoreCases } from './actor-store.ts';
import { failureCases } from './failures.ts';
import { jobCases } from './jobs.ts';
import { limitCases } from './limits.ts';
import { listCases } from './lists.ts';
import { lockCases } from './locks.ts';
import { onceCases } from './once.ts';
import { outboxCases } from './outboxes.ts';
import { queueFailureCases } from './queue-failures.ts';
import { queueStoreCases } from './queue-store.ts';
import { queueCases } from './queues.ts';
import { registryCases } from './registry.ts';
import { sagaCases } from './sagas.ts';
import { storeCases } from './stores.ts';
import type { EngineCase } from './subject.ts';

/**
 * The test cases that every backend must pass. They depend on no test runner and no real clock, so they run against
 * real servers and in simulation.
 *
 * @example
 * for (const each of engineConformance) test(each.name, () => each.run(createSubject()));
 */
export const engineConformance: readonly EngineCase[] = [
  ...lockCases,
  ...failureCases,
  ...storeCases,
  ...onceCases,
  ...limitCases,
  ...outboxCases,
  ...sagaCases,
  ...registryCases,
  ...jobCases,
  ...listCases,
  ...queueStoreCases,
  ...queueFailureCases,
  ...queueCases,
  ...actorStoreCases,
];
