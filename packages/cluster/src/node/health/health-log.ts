import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import type { HealthProblem, NodeHealth } from '../../protocol/health.ts';

const LOOK_EVERY_MS = 1000;
/** A problem is logged when it is seen this often in a row, so that an election or a quick start logs nothing. */
const SIGHTINGS = 3;

/** Logs each problem of a node's stores when it has lasted a few seconds, and again when it is over. */
export function logHealth(env: Pick<Env, 'clock' | 'timers' | 'log'>, health: () => NodeHealth): Disposable {
  type Seen = { readonly store: string; readonly problem: HealthProblem; readonly times: number };
  let seen = new Map<string, Seen>();
  const look = (): void => {
    const before = seen;
    seen = new Map();
    for (const { store, problems } of health().stores) {
      for (const problem of problems) {
        const { code, severity, message } = problem;
        const key = `${store} ${code} ${severity}`;
        const times = (before.get(key)?.times ?? 0) + 1;
        seen.set(key, { store, problem, times });
        if (times !== SIGHTINGS) continue;
        if (severity === 'not-ready') env.log.info(`not ready: ${message}`, { store, code });
        else env.log.warn(message, { store, code, severity });
      }
    }
    for (const [key, { store, problem, times }] of before) {
      if (times >= SIGHTINGS && !seen.has(key)) env.log.info('a health problem is over', { store, code: problem.code });
    }
    timer = after(env, LOOK_EVERY_MS, look);
  };
  let timer = after(env, LOOK_EVERY_MS, look);
  return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
}
