/** Cases for scheduled jobs. */
import type { AcquireResult } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectCode, expectEqual, expectThat } from '../expect.ts';
import { type EngineCase, type EngineClient, openClient, withClients } from '../subject.ts';

export const jobCases: readonly EngineCase[] = [
  {
    name: 'a job runs once per scheduled time, even if client clocks are hours apart',
    async run(subject) {
      const clients: EngineClient[] = [];
      const begun: number[] = [];
      try {
        clients.push(await openClient(subject));
        const engine = clients[0]!.shared.backend;
        // If the backend has no clock, the clients' clocks drive the schedule, so they must not be skewed.
        for (const hours of engine.now === undefined ? [0, 0] : [-6, 6])
          clients.push(await openClient(subject, { wallAheadMs: hours * 3_600_000 }));
        const options = { everyMs: 500, ttlMs: subject.ttlMs, missed: 'all' } as const;
        const work = ({ scheduledAt }: { readonly scheduledAt: Date }): void => void begun.push(scheduledAt.getTime());
        const jobs = await Promise.all(clients.map(({ shared }) => shared.cron('each time', options, work)));
        while (begun.length < 5) await sleep(subject.env, 100);
        await Promise.all(jobs.map((job) => job.stop()));
        const now = (await engine.now?.()) ?? subject.env.clock.wall();
        expectThat(begun.at(-1)! <= now, `the run scheduled for ${begun.at(-1)} started early: the time is ${now}`);
        const expected = begun.map((_, i) => begun[0]! + i * 500);
        expectEqual(begun, expected, 'scheduled times of the runs');
        const [status] = (await clients[1]!.shared.cronJobs()).filter(({ name }) => name === 'each time');
        // A process that is stopped while claiming the next run leaves that run in the history as pending.
        const isLeft = status?.runs[0]?.outcome === 'retrying' && status.runs[0].startedAt === undefined;
        const listed = status?.runs.slice(isLeft ? 1 : 0).map(({ scheduledAt }) => scheduledAt.getTime());
        expectEqual(listed?.reverse(), begun, 'runs in the job history');
      } finally {
        await Promise.all(clients.map((client) => client.close()));
      }
    },
  },
  {
    name: 'jobs that are due together get their leases in one request, and a batch of writes respects each fence',
    run: (subject) =>
      withClients(subject, 1, async (client) => {
        const { leases, records } = client!.shared.backend;
        if (leases.acquireEach === undefined || records.replaceEach === undefined) return;
        const names = ['together/new "é"', 'together/held', 'together/released'];
        const requestOf = (name: string, digit: string) => ({
          name,
          attempt: digit.repeat(24),
          ttlMs: 60_000,
          waits: false,
        });
        const tokenOf = (result: AcquireResult): bigint => (result.kind === 'taken' ? result.token : 0n);
        const held = tokenOf(await leases.acquire(requestOf(names[1]!, '0')));
        const released = tokenOf(await leases.acquire(requestOf(names[2]!, '0')));
        await leases.release(names[2]!, '0'.repeat(24));
        const requests = names.map((name, index) => requestOf(name, `${index + 1}`));
        const tokens = (await leases.acquireEach(requests)).map(tokenOf);
        expectThat(tokens[0]! > 0n && tokens[1] === 0n && tokens[2]! > released, `the tokens are ${tokens}`);
        const repeated = (await leases.acquireEach(requests)).map(tokenOf);
        expectEqual(repeated.map(String), tokens.map(String), 'the tokens of a repeated request');

        await leases.release(names[1]!, '0'.repeat(24));
        const value = Uint8Array.of(1);
        const writes = [];
        for (const [index, token] of [tokens[0]!, held, released].entries()) {
          const name = names[index]!;
          const { revision } = await records.put(name, value, 0n);
          writes.push({ key: name, value, ifRevision: revision, under: { name, token } });
        }
        const stored = (await records.replaceEach(writes)).map((revision) => revision !== undefined);
        expectEqual(stored, [true, false, false], 'the writes under a held, a released and a superseded lease');
        for (const { name, attempt } of requests) await leases.release(name, attempt);
      }),
  },
  {
    name: "an unreachable worker's run is taken over, and that worker cannot complete it later",
    run: (subject) =>
      withClients(subject, 2, async (first, second) => {
        // Runs are due at multiples of the interval. This one puts the next run years away, whenever the case runs.
        const everyMs = Math.max(3_600_000, Math.floor(subject.env.clock.wall() / 1.5));
        const options = { everyMs, ttlMs: subject.ttlMs, timeoutMs: 2 * subject.ttlMs, onError: () => {} };
        const { records } = second!.shared.backend;
        const attempts: string[] = [];
        const job = await second!.shared.cron('taken over', options, ({ attempt }) =>
          attempts.push(`second ${attempt}`),
        );
        await job.stop();
        // Move the last completed run back by one interval, so that a run is due now.
        const { value, revision } = (await records.get('job/taken over'))!;
        const record = JSON.parse(new TextDecoder().decode(value)) as { doneUntil: number };
        const earlier = JSON.stringify({ ...record, doneUntil: record.doneUntil - everyMs });
        await records.put('job/taken over', new TextEncoder().encode(earlier), revision);
        let isOver = false;
        const former = await first!.shared.cron('taken over', options, async ({ attempt, signal }) => {
          attempts.push(`first ${attempt}`);
          first!.link.set('hold');
          while (!signal.aborted || !isOver) await sleep(subject.env, 50);
        });
        while (attempts.length === 0) await sleep(subject.env, 50);
        const latter = await second!.shared.cron('taken over', options, ({ attempt }) => {
          attempts.push(`second ${attempt}`);
        });
        while (attempts.length === 1) await sleep(subject.env, 50);
        expectEqual(attempts, ['first 1', 'second 2'], 'workers and attempt numbers');
        while ((await latter.history())[0]!.outcome === 'running') await sleep(subject.env, 50);
        first!.link.set('pass');
        isOver = true;
        await Promise.all([former.stop(), latter.stop()]);
        const [last] = await latter.history();
        expectEqual([last?.outcome, last?.attempts], ['done', 2], 'recorded outcome and number of attempts');
      }),
  },
  {
    name: 'a process that has not declared a job can list its schedule, pause, run and remove it',
    run: (subject) =>
      withClients(subject, 2, async (worker, operator) => {
        const everyMs = Math.max(3_600_000, Math.floor(subject.env.clock.wall() / 1.5));
        const { admin } = operator!.shared;
        const status = async () => (await operator!.shared.cronJobs()).find(({ name }) => name === 'operated');
        const declare = () => worker!.shared.cron('operated', { everyMs, ttlMs: subject.ttlMs }, () => {});
        await (await declare()).stop();
        expectEqual((await status())?.schedule, { everyMs }, 'schedule');
        expectEqual((await status())!.nextRunAt!.getTime() % everyMs, 0, 'offset of the next run');
        await admin.pauseJob('operated');
        expectEqual(await admin.runJob('operated'), true, 'result of runJob');
        const job = await declare();
        while ((await job.history())[0]?.outcome !== 'done') await sleep(subject.env, 50);
        await job.stop();
        expectEqual((await status())?.isPaused, true, 'paused after the extra run');
        await admin.removeJob('operated');
        await expectCode(() => admin.resumeJob('operated'), 'invalid-argument', 'resuming a removed job');
      }),
  },
];
