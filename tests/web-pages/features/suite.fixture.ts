/** The server side of every page and action, as a suite for any backend. */

import type { Coordinator } from 'quorate/engines';
import { afterAll, beforeAll, test } from 'vitest';
import { ACTIONS } from './actions.fixture.ts';
import { ACTORS } from './actors.fixture.ts';
import { BACKGROUND } from './background.fixture.ts';
import { DETAILS } from './details.fixture.ts';
import { FINDING } from './finding.fixture.ts';
import { HEALTH } from './health.fixture.ts';
import { HISTORY } from './history.fixture.ts';
import { Operator } from './operator.fixture.ts';
import { OUTBOXES } from './outboxes.fixture.ts';
import { QUEUES } from './queues.fixture.ts';
import { STREAMS } from './streams.fixture.ts';
import { WORKFLOWS } from './workflows.fixture.ts';

export const QUIET = { onWarning: () => {}, handleSignals: false };

export function describeDashboard(open: () => Promise<Coordinator<unknown>>, { hasOutboxes = true } = {}): void {
  let shared: Coordinator;
  beforeAll(async () => {
    shared = (await open()) as Coordinator;
  });
  afterAll(() => shared?.close({ timeoutMs: 0 }));
  const scenarios = Object.entries({
    ...QUEUES,
    ...WORKFLOWS,
    ...STREAMS,
    ...FINDING,
    ...BACKGROUND,
    ...ACTORS,
    ...HISTORY,
    ...DETAILS,
    ...ACTIONS,
    ...HEALTH,
    ...(hasOutboxes && OUTBOXES),
  });
  for (const [index, [title, run]] of scenarios.entries())
    test.concurrent(title, ({ expect }) => run({ shared, operator: new Operator(shared), name: `s${index}x`, expect }));
}
