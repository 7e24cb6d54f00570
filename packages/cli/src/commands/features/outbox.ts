import type { Coordinator, DeadLetter, ListOptions } from '@quorate/engines';
import { type Action, type Listing, listed } from './engine-command.ts';

const PAGE_MAX = 1000;

/** Leaves out the message bodies, which may be large and confidential. */
async function allDeadLetters(
  shared: Coordinator<never>,
  name: string,
  time: ListOptions,
): Promise<readonly Omit<DeadLetter, 'body' | 'position'>[]> {
  const letters: Omit<DeadLetter, 'body' | 'position'>[] = [];
  for (let after = 0; ;) {
    const page = await shared.outbox(name).deadLetters({ limit: PAGE_MAX, after, ...time });
    if (page.length === 0) return letters;
    for (const { id, key, why, errorDetails, holdsKey } of page)
      letters.push({ id, key, why, ...(errorDetails && { errorDetails }), holdsKey });
    after = page.at(-1)!.position;
  }
}

function action(name: 'redrive' | 'drop', description: string, result: string): Action {
  const method = name === 'redrive' ? 'redriveDeadLetters' : 'dropDeadLetters';
  return {
    name,
    arguments: ['<name>', '<key | --all>'],
    description,
    async run(shared, args, time) {
      const [outbox, key] = [args[0]!, args[1]];
      const keys =
        key === undefined ? new Set((await allDeadLetters(shared, outbox, time)).map((each) => each.key)) : [key];
      let count = 0;
      for (const each of keys) count += await shared.admin[method](outbox, each, time);
      if (count === 0) {
        // An outbox exists only as the name of its messages.
        if (!(await shared.outboxes(time)).some((each) => each.name === outbox))
          throw new Error(`there is no outbox ${outbox}, or it is empty; quorate outbox lists the outboxes`);
        throw new Error(`outbox ${outbox} has no dead letters${key === undefined ? '' : ` with the key ${key}`}`);
      }
      const message = `outbox ${outbox}: ${result} ${count} dead letter${count === 1 ? '' : 's'}`;
      return { message, object: { name: outbox, key, count } };
    },
  };
}

export const outbox: Listing = {
  name: 'outbox',
  description: 'show the pending and dead-lettered messages of each outbox, or redrive or drop dead letters',
  argument: ['name', 'list the dead letters of this outbox, with their errors'],
  examples: [
    'quorate outbox --engine postgres://app@db.example/shop',
    'quorate outbox webhooks',
    'quorate outbox redrive webhooks order-7',
    'quorate outbox redrive webhooks --all',
  ],
  allFlag: 'redrive or drop the dead letters of every key',
  actions: [
    action('redrive', 'deliver the dead letters of a key again, then the messages behind them', 'requeued'),
    action('drop', 'delete the dead letters of a key, and deliver the messages behind them', 'dropped'),
  ],
  async ask(shared, only, time) {
    if (only === undefined)
      return listed(['NAME', 'PENDING', 'DEAD LETTERS', 'SINCE'], await shared.outboxes(time), (each) => {
        const since = each.since === undefined ? undefined : new Date(each.since);
        return [each.name, each.waiting, each.parked, since];
      });
    const letters = await allDeadLetters(shared, only, time);
    return listed(['ID', 'KEY', 'BLOCKS KEY', 'ERROR'], letters, ({ id, key, why, holdsKey }) => [
      id,
      key,
      holdsKey ? 'yes' : 'no',
      why,
    ]);
  },
};
