import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a body that is no JSON is parked at once, and listed as text', () =>
  simulated(async (shared, env, { outboxes }) => {
    await outboxes.append(undefined as never, 'x', [{ id: '1', key: 'k', body: '{typo' }]);
    void shared.outbox('x').relay(() => {});
    await sleep(env, 1000);
    expect(await shared.outbox('x').deadLetters()).toMatchObject([{ key: 'k', body: '{typo' }]);
    await shared.close();
  }));
