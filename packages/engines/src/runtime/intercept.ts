import type { OutboxStore } from '../ports/outbox-store.ts';
import type { LeaseStore, LogStore, RecordStore } from '../ports/backend.ts';
import { type EngineEnv, limited } from './async/time.ts';

export const ANSWER_MS = 5000;

/** Methods of ports that ask nobody, and give no promise: what stands before a port leaves them as they are. */
export const AT_ONCE: readonly PropertyKey[] = ['hadWaiters', 'renewalLagMs'] satisfies (keyof LeaseStore)[];

/** No questions: they last, or ask nobody. */
const OTHERS: readonly PropertyKey[] = ['released', 'watch', ...AT_ONCE];

/** The same port, none of whose questions waits for ever: a connection may die without a word. What has not been answered in time rejects with `timed-out`. */
export function inTime<Port extends LeaseStore | RecordStore | LogStore | OutboxStore<never>>(
  env: EngineEnv,
  port: Port,
  limitMs: number = ANSWER_MS,
): Port {
  return new Proxy(port, {
    get(_target, name) {
      const method = Reflect.get(port, name) as unknown;
      if (typeof method !== 'function') return method;
      if (OTHERS.includes(name)) return method.bind(port);
      return (subject: string | { readonly name: string }, ...more: unknown[]) => {
        const name = typeof subject === 'string' ? subject : subject.name;
        const what = name === '' ? 'request for all entries' : `request for ${name}`;
        return limited(env, limitMs, what, () => method.call(port, subject, ...more));
      };
    },
  });
}
