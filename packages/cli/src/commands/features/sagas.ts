import type { SagaStatus } from '@quorate/engines';
import { type Listing, listed } from './engine-command.ts';

export const sagas: Listing = {
  name: 'sagas',
  description: 'list unfinished sagas with their current step, version and last error, or retry a stuck one',
  argument: ['name', 'list only sagas with this name'],
  examples: [
    'quorate sagas --engine postgres://app@db.example/shop',
    'quorate sagas orders --json',
    'quorate sagas retry orders order-7',
  ],
  actions: [
    {
      name: 'retry',
      arguments: ['<name>', '<id>'],
      description: 'try the failed step of a stuck saga again, without waiting for it',
      async run(shared, [name, id], time) {
        if (!(await shared.admin.retrySaga(name!, id!, time)))
          throw new Error(`saga ${id} of ${name} is not stuck: it is running or has ended`);
        const message = `saga ${id} of ${name}: resumed; an instance that defines the saga continues it`;
        return { message, object: { name, id } };
      },
    },
  ],
  ask: async (shared, only, time) =>
    listed(['NAME', 'ID', 'STATE', 'STEP', 'SINCE', 'VERSION', 'ERROR'], await shared.openSagas(only, time), (saga) => {
      const step = saga.direction === 'back' ? `${saga.step}, compensating` : saga.step;
      return [saga.name, saga.id, stateOf(saga), step, saga.since, saga.version, saga.why];
    }),
};

function stateOf({ state, isStalled, attempts = 0 }: SagaStatus): string {
  if (state === 'stuck') return state;
  return `${isStalled ? 'stalled' : state}${attempts > 1 ? `, attempt ${attempts}` : ''}`;
}
