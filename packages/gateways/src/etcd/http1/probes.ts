/**
 * The `/livez` and `/readyz` probes of etcd 3.5.11 and later, which Kubernetes uses. Each check can be requested by
 * name or excluded with `?exclude=`.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Core } from '@quorate/cluster/core';
import { pathOf, queryOf } from '../../http/target.ts';

const TIMEOUT_MS = 1000;

/** Resolves to the reason for the failure, or to undefined if the check passes. */
type Check = (core: Core) => Promise<string | undefined>;

/**
 * Performs a test read and resolves to its error message, if any. The key need not exist. A linearizable read succeeds
 * only if a majority responds.
 */
export function readFails(core: Core, serializable: boolean): Promise<string | undefined> {
  const request = { kind: 'range', key: Buffer.from('health'), countOnly: true } as const;
  return core.range(request, { timeoutMs: TIMEOUT_MS, ...(serializable && { serializable }) }).then(
    () => undefined,
    (error: Error) => error.message,
  );
}

const localRead: Check = (core) => readFails(core, true);
const CHECKS: Readonly<Record<string, Readonly<Record<string, Check>>>> = {
  '/livez': { serializable_read: localRead },
  '/readyz': {
    data_corruption: async ({ status }) =>
      status.alarms.some(({ alarm }) => alarm === 'corrupt') ? 'alarm activated: CORRUPT' : undefined,
    serializable_read: localRead,
    linearizable_read: (core) => readFails(core, false),
    non_learner: async ({ status: { raft, memberId } }) =>
      raft.configuration.learners.some((id) => Number(id) === memberId) ? 'not supported for learner' : undefined,
  },
};

/** Handles a GET of a probe path. Returns false for any other path. */
export function answerProbe(core: Core, request: IncomingMessage, response: ServerResponse): boolean {
  const [, whole = '', name] = /^(\/livez|\/readyz)(?:\/(\w+))?$/.exec(pathOf(request.url ?? '')) ?? [];
  const all = CHECKS[whole];
  if (all === undefined || (name !== undefined && !Object.hasOwn(all, name))) return false;
  const query = queryOf(request.url ?? '');
  const excluded = query.getAll('exclude');
  const names = name === undefined ? Object.keys(all).filter((each) => !excluded.includes(each)) : [name];
  void answer(core, names, (each) => all[each]!, query.has('verbose'), response);
  return true;
}

async function answer(
  core: Core,
  names: readonly string[],
  checkOf: (name: string) => Check,
  isVerbose: boolean,
  response: ServerResponse,
): Promise<void> {
  const outcomes = await Promise.all(names.map((name) => checkOf(name)(core)));
  const lines = names.map((name, at) =>
    outcomes[at] === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${outcomes[at]}\n`,
  );
  const passes = outcomes.every((outcome) => outcome === undefined);
  const text = passes ? `${isVerbose ? lines.join('') : ''}ok\n` : lines.join('');
  if (response.headersSent || response.destroyed) return;
  response.writeHead(passes ? 200 : 503, {
    'content-type': 'text/plain; charset=utf-8',
    'content-length': Buffer.byteLength(text),
  });
  response.end(text);
}
