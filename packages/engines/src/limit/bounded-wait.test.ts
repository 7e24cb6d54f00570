import { expect, test } from 'vitest';
import { Coordinator } from '../coordinator.ts';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test('who has time to spare gets a large amount while another process takes all that comes', () =>
  simulated(async (shared, env, engine) => {
    const [web, worker] = [shared, new Coordinator(engine, env)].map((each) =>
      each.limit('api', { perSecond: 10, burst: 5 }),
    );
    const taking = async (): Promise<void> => {
      for (let i = 0; i < 1000; i++) await worker!.tryTake().then(() => pause(env, 20));
    };
    const taken = taking();
    await pause(env, 1000);
    await expect(web!.take({ amount: 5, waitMaxMs: 3000 })).resolves.toBeUndefined();
    await taken;
  }));
