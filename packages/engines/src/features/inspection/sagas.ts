import type { SagaRecord } from '@quorate/patterns/transactions';
import type { Backend, RecordStore } from '../../ports/backend.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { type Begun, readJournal } from '../saga/journal.ts';

/** An unfinished saga, as listed by `shared.openSagas()`. */
export interface SagaStatus {
  /** The name of the saga's definition. */
  readonly name: string;
  /** The id passed to `run()`. */
  readonly id: string;
  /** The version it was started with. Keep that version's steps in `before` until no saga uses it. */
  readonly version: number;
  /** A `stuck` saga waits for `retry(id)`. */
  readonly state: 'running' | 'stuck';
  /** The step that started last. Undefined if none has started. */
  readonly step?: string;
  /** `forward` while steps run, and `back` while they are compensated. */
  readonly direction?: 'forward' | 'back';
  /** The most recent error. */
  readonly why?: string;
  /** When the saga started, by the clock of the process that started it. */
  readonly since?: Date;
}

const OPEN = /^saga\/([^/]*)\/(?:open\/\d+\/(.*)|stuck\/(.*))$/s;

type Entry = SagaRecord<unknown, unknown> | Begun<unknown>;

export async function listSagas(
  env: EngineEnv,
  engine: Backend<never>,
  only?: string,
  timeoutMs?: number,
): Promise<readonly SagaStatus[]> {
  const [records, logs] = [withTimeouts(env, engine.records, timeoutMs), withTimeouts(env, engine.logs, timeoutMs)];
  const names = only === undefined ? await namesIn(records) : [only];
  const prefixes = names?.flatMap((name) => [`saga/${name}/open/`, `saga/${name}/stuck/`]) ?? ['saga/'];
  const keys = (await Promise.all(prefixes.map((prefix) => keysIn(records, prefix)))).flat();
  const ids = new Map<string, readonly [name: string, id: string]>();
  for (const key of keys) {
    const [, name, open, stuck] = OPEN.exec(key) ?? [];
    const id = open ?? stuck;
    // One that goes on after it was stuck may stand in both places.
    if (name !== undefined && id !== undefined) ids.set(`${name}/${id}`, [name, id]);
  }
  return readEach([...ids.values()], async ([name, id]) => {
    const journal = await readJournal((from, limit) => logs.read(`saga/${name}/log/${id}`, from, limit));
    // It has ended since, or its runner died before it had begun.
    if (journal.length === 0) return undefined;
    return { name, id, ...progressOf(journal) };
  });
}

async function keysIn(records: RecordStore, prefix: string): Promise<readonly string[]> {
  const keys = await records.keys?.(prefix);
  return keys?.filter((key) => OPEN.test(key)).sort() ?? (await records.list(prefix)).map(({ key }) => key);
}

/** Undefined where only a list of all that have ended would tell. Names have no slash, and `0` is the sign after it. */
async function namesIn(records: RecordStore): Promise<string[] | undefined> {
  if (records.firstKey === undefined) return undefined;
  const names: string[] = [];
  for (let from = 'saga/'; ; from = `saga/${names.at(-1)}0`) {
    const key = await records.firstKey(from);
    if (key?.startsWith('saga/') !== true) return names;
    names.push(key.split('/')[1]!);
  }
}

function progressOf(entries: readonly Entry[]): Omit<SagaStatus, 'name' | 'id'> {
  const [begun] = entries;
  const started = entries.findLast((entry) => entry.kind === 'started');
  const troubled = entries.findLast((entry) => 'why' in entry) as { readonly why: string } | undefined;
  return {
    version: (begun as Begun<unknown>).version,
    state: entries.at(-1)?.kind === 'stuck' ? 'stuck' : 'running',
    ...(started !== undefined && { step: started.step, direction: started.direction }),
    ...(troubled !== undefined && { why: troubled.why }),
    ...(begun !== undefined && 'at' in begun && begun.at !== undefined && { since: new Date(begun.at) }),
  };
}
