import { importFrom } from '../checkout.ts';
import { IN_FLIGHT, type Opening, SIGNALS, STEPS, type System } from './system.ts';

/** Every backend runs the same code, with the default settings of its URL. */
export async function open({ url, features, checkout, onHandled }: Opening): Promise<System> {
  const { defineActor, startActors } = await importFrom(checkout, 'quorate/actors');
  const { openBackend } = await importFrom(checkout, 'quorate/engines');
  const store = defineActor('store', {
    state: () => ({ count: 0, payload: '' }),
    calls: {
      put(self, payload: string) {
        self.state.payload = payload;
        return ++self.state.count;
      },
    },
  });
  const shared = await openBackend(url);
  const stepper = shared.workflow('steps', async (wf, _: string) => {
    for (let n = 0; n < STEPS; n++) await wf.step(`step ${n}`, () => n);
  });
  const listener = shared.workflow('listener', async (wf, steps: number) => {
    for (let n = 0; n < steps; n++) await wf.step(`step ${n}`, () => n);
    for (let n = 0; n <= SIGNALS; n++) {
      if (n > 0) await wf.receive('go');
      await wf.step(`mark ${n}`, onHandled!);
    }
  });
  const queue = shared.queue<string>('jobs');
  const stream = shared.stream<string>('events');
  const actors = features.includes('actors')
    ? await startActors(shared, { store }, { clientOnly: onHandled === undefined })
    : undefined;
  if (onHandled !== undefined) {
    if (features.includes('workflows')) for (const each of [stepper, listener]) each.work({ concurrentMax: IN_FLIGHT });
    if (features.includes('jobs')) queue.work(async () => onHandled(), { concurrentMax: IN_FLIGHT });
    if (features.includes('events')) stream.consumeBatches('group', (events) => events.forEach(onHandled));
  }
  return {
    run: (id, payload) => stepper.start(id, payload).then(() => stepper.result(id)),
    listen: (id, steps) => listener.start(id, steps),
    signal: (id, _, payload) => listener.signal(id, 'go', payload),
    add: (payload) => queue.add(payload),
    append: (events) => stream.append(events),
    call: (key, payload) => actors!.store(key).put(payload),
  };
}
