import type { Section } from '../section.ts';
import { actorsSection } from './actors/section.ts';
import { cellsSection } from './cells.ts';
import { cronSection } from './cron.ts';
import { instancesSection } from './instances.ts';
import { locksSection } from './locks.ts';
import { outboxesSection } from './outboxes/section.ts';
import { queuesSection } from './queues/section.ts';
import { sagasSection } from './sagas.ts';
import { schedulesSection } from './schedules.ts';
import { servicesSection } from './services.ts';
import { streamsSection } from './streams/section.ts';
import { workflowsSection } from './workflows/section.ts';

/** Returns the sections of one dashboard, in the order of its navigation. */
export const allSections = (): readonly Section[] => [
  queuesSection(),
  workflowsSection,
  schedulesSection,
  cronSection,
  outboxesSection,
  streamsSection,
  sagasSection,
  locksSection,
  servicesSection,
  cellsSection,
  actorsSection,
  instancesSection,
];
