/** Replays the requests of programs that are not installed here against a real etcd and a Quorate follower. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { program } from '../../servers/own-server.fixture.ts';
import { EtcdProcess } from './etcd-process.fixture.ts';
import { type Answer, programs, type Server } from './programs.fixture.ts';
import { QuorateEtcd } from './quorate-etcd.fixture.ts';

const etcdPath = program('etcd');
if (etcdPath === undefined) console.warn('skipped: etcd is not installed, so there is nothing to compare with');

/** Removes the fields that differ between clusters. */
function normal(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normal);
  if (typeof value !== 'object' || value === null) return value;
  const skipped = ['cluster_id', 'member_id', 'raft_term', 'members'];
  const kept = Object.entries(value).filter(([name]) => !skipped.includes(name));
  return Object.fromEntries(kept.map(([name, inner]) => [name, normal(inner)]));
}

interface Exchange {
  readonly asked: string;
  readonly answer: unknown;
}

/** A client that records the responses that it receives. */
class Recorder implements Server {
  readonly told: Exchange[] = [];
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  readonly ask = async (path: string, body: object): Promise<Answer> => {
    const response = await fetch(`${this.#url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    const answer = (await response.json()) as Answer;
    this.told.push({ asked: `${path} ${JSON.stringify(body)}`, answer: [response.status, normal(answer)] });
    return answer;
  };

  readonly watch = async (request: object, events: number): Promise<void> => {
    const given = new AbortController();
    const body = JSON.stringify({ create_request: request });
    const { signal } = given;
    const response = await fetch(`${this.#url}/v3/watch`, { method: 'POST', body, signal });
    const seen: unknown[] = [];
    let text = '';
    for await (const part of response.body!.pipeThrough(new TextDecoderStream())) {
      text += part;
      const lines = text.split('\n');
      text = lines.pop()!;
      for (const line of lines) {
        const { result } = JSON.parse(line) as { result: { events?: unknown[]; canceled?: boolean } };
        seen.push(...(result.canceled === true ? [result] : (result.events ?? [])));
      }
      if (seen.length >= events) break;
    }
    given.abort();
    this.told.push({ asked: `watch ${body}`, answer: normal(seen) });
  };
}

describe.skipIf(etcdPath === undefined)('the requests of', () => {
  let etcd: EtcdProcess;
  let cluster: QuorateEtcd;
  let urls: readonly string[];
  beforeAll(async () => {
    [etcd, cluster] = await Promise.all([EtcdProcess.start(etcdPath!), QuorateEtcd.start({ nodes: 3 })]);
    urls = [`http://127.0.0.1:${etcd.port}`, cluster.urls[((await cluster.leader()) + 1) % 3]!];
  }, 300_000);
  afterAll(async () => {
    await etcd.stop();
    await cluster.stop();
  });

  test.each(Object.entries(programs))('%s get the same responses', async (_name, run) => {
    const recorders = urls.map((url) => new Recorder(url));
    await Promise.all(recorders.map(run));
    const [theirs, ours] = recorders.map(({ told }) => told);
    expect(ours).toEqual(theirs);
  });
});
