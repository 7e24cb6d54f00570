import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('memory holds any number of dead letters, like a table', () =>
  simulated(async (shared, env) => {
    const outbox = shared.outbox<number>('mail');
    for (let body = 0; body < 10_050; body++) await outbox.send(undefined as never, { key: `to ${body}`, body });
    const refusal = Object.assign(new Error('never'), { retryable: false });
    void outbox.relay(() => Promise.reject(refusal));
    await sleep(env, 60_000);
    expect((await outbox.deadLetters({ limit: 20_000 })).length).toBe(10_050);
    await shared.close();
  }));
