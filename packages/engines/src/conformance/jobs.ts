/** Work that is due at a time, for all instances together. */
import { pause } from '../world.ts';
import { expectEqual, expectThat } from './expect.ts';
import { type EngineCase, type EngineClient, withClients } from './subject.ts';

export const jobCases: readonly EngineCase[] = [
  {
    name: 'a job runs once for each time, though the clocks of its processes are hours apart',
    async run(subject) {
      const clients: EngineClient[] = [];
      const begun: number[] = [];
      try {
        clients.push(await subject.open());
        const engine = clients[0]!.shared.backend;
        // Where the engine has no clock, theirs decide.
        for (const hours of engine.now === undefined ? [0, 0] : [-6, 6])
          clients.push(await subject.open({ wallAheadMs: hours * 3_600_000 }));
        const options = { everyMs: 500, ttlMs: subject.ttlMs, missed: 'all' } as const;
        const work = ({ scheduledAt }: { readonly scheduledAt: Date }): void => void begun.push(scheduledAt.getTime());
        const jobs = await Promise.all(clients.map(({ shared }) => shared.job('each time', options, work)));
        while (begun.length < 5) await pause(subject.env, 100);
        await Promise.all(jobs.map((job) => job.stop()));
        const now = (await engine.now?.()) ?? subject.env.clock.wall();
        expectThat(begun.at(-1)! <= now, `it ran for ${begun.at(-1)} before ${now}`);
        const expected = begun.map((_, i) => begun[0]! + i * 500);
        expectEqual(begun, expected, 'the times for which it ran');
        const [status] = (await clients[1]!.shared.jobs()).filter(({ name }) => name === 'each time');
        // Who is stopped while it claims the next time leaves that one listed, and to be done.
        const isLeft = status?.runs[0]?.outcome === 'retrying' && status.runs[0].startedAt === undefined;
        const listed = status?.runs.slice(isLeft ? 1 : 0).map(({ scheduledAt }) => scheduledAt.getTime());
        expectEqual(listed?.reverse(), begun, 'runs that are listed');
      } finally {
        await Promise.all(clients.map((client) => client.close()));
      }
    },
  },
  {
    name: 'a run whose process is gone is taken over, and the late one cannot say that it is done',
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        const options = { everyMs: 3_600_000, ttlMs: subject.ttlMs, timeoutMs: 2 * subject.ttlMs, onError: () => {} };
        const { records } = second!.shared.backend;
        const attempts: string[] = [];
        const job = await second!.shared.job('taken over', options, ({ attempt }) =>
          attempts.push(`second ${attempt}`),
        );
        await job.stop();
        // As if the last time had been an hour ago.
        const { value, revision } = (await records.get('job/taken over'))!;
        const record = JSON.parse(new TextDecoder().decode(value)) as { doneUntil: number };
        const earlier = JSON.stringify({ ...record, doneUntil: record.doneUntil - 3_600_000 });
        await records.put('job/taken over', new TextEncoder().encode(earlier), revision);
        let isOver = false;
        const former = await first!.shared.job('taken over', options, async ({ attempt, signal }) => {
          attempts.push(`first ${attempt}`);
          first!.link.set('hold');
          while (!signal.aborted || !isOver) await pause(subject.env, 50);
        });
        while (attempts.length === 0) await pause(subject.env, 50);
        const latter = await second!.shared.job('taken over', options, ({ attempt }) => {
          attempts.push(`second ${attempt}`);
        });
        while (attempts.length === 1) await pause(subject.env, 50);
        expectEqual(attempts, ['first 1', 'second 2'], 'who ran it');
        while ((await latter.history())[0]!.outcome === 'running') await pause(subject.env, 50);
        first!.link.set('pass');
        isOver = true;
        await Promise.all([former.stop(), latter.stop()]);
        const [last] = await latter.history();
        expectEqual([last?.outcome, last?.attempts], ['done', 2], 'what is kept');
      }),
  },
];
