/** The conformance suite on PGlite. Its cases run one at a time, because they share the database's only session. */
import { PGlite } from '@electric-sql/pglite';
import { Coordinator } from '@quorate/engines';
import { type EngineSubject, engineConformance, PortLink } from '@quorate/engines/conformance';
import { type PgliteClient, postgres } from '@quorate/engines/postgres';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, test } from 'vitest';
import { retryIfPaused } from '../suites/awake.fixture.ts';

const TTL_MS = 900;
/** These make a request while another transaction is open. */
const NEEDS_TWO_SESSIONS =
  /older snapshot|guarded transaction blocks|commits late|fails with in-progress while|fails in a nested call|after a seek|a locked job|newer than itself|cancelled meanwhile|only the producers of its key|^stalled transactions|^queue: a used id leaves/;

/** There is no connection that could lose the response to a commit. */
const NEEDS_A_NETWORK = /^a retry after a lost response/;

const [db, env] = [new PGlite(), createNodeEnv({ restsWhenIdle: true })];
afterAll(() => db.close());
let count = 0;

const subjectIn = (schema: string): EngineSubject<PgliteClient> => ({
  env,
  ttlMs: TTL_MS,
  async open() {
    const [backend, link] = [postgres(db, { schema }).backend, new PortLink()];
    await backend.prepare?.();
    const shared = new Coordinator(link.before(backend), env, undefined, { onWarning() {} });
    return { shared, link, transaction: (work) => db.transaction(work), close: async () => backend.disconnect?.() };
  },
});

for (const each of engineConformance.filter(
  ({ name }) => !NEEDS_TWO_SESSIONS.test(name) && !NEEDS_A_NETWORK.test(name),
))
  test(each.name, { timeout: 60_000 }, () => retryIfPaused(TTL_MS, () => each.run(subjectIn(`case_${++count}`))));
