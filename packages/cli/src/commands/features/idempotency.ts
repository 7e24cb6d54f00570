/** `idempotency`: lists the keys of the HTTP middleware, and clears a key so that its work can run again. */
import { type Coordinator, clearIdempotencyKey } from '@quorate/engines';
import { type Command, Option } from 'commander';
import { engineCommand, listed } from './engine-command.ts';

const RECORD_PREFIX = 'once/request ';

/** A sender and key that are too long to be stored are known only by their digest. */
function senderAndKeyOf(record: string): { readonly sender: string | undefined; readonly key: string } {
  const name = record.slice(RECORD_PREFIX.length);
  try {
    const [sender, key] = JSON.parse(name) as [unknown, string];
    return { sender: sender === '' ? undefined : typeof sender === 'string' ? sender : JSON.stringify(sender), key };
  } catch {
    return { sender: undefined, key: name };
  }
}

async function clear(shared: Coordinator<never>, key: string, sender: string | undefined): Promise<boolean> {
  if (await clearIdempotencyKey(shared, key, { sender })) return true;
  // The application's `sender` may return a numeric id.
  return String(Number(sender)) === sender && clearIdempotencyKey(shared, key, { sender: Number(sender) });
}

export function idempotencyCommand(): Command {
  return engineCommand({
    name: 'idempotency',
    description: 'list the stored keys of the idempotency middleware, or clear a key so that its work can run again',
    argument: ['key', 'list only the senders that have used this key'],
    examples: [
      'quorate idempotency 5f0c --engine postgres://app@db.example/shop',
      'quorate idempotency clear 5f0c --sender ann',
      'quorate idempotency clear-once payment:5f0c',
    ],
    options: () => [
      new Option('--sender <id>', "for clear: what the middleware's sender option returned for the request"),
    ],
    actions: [
      {
        name: 'clear',
        arguments: ['<key>'],
        description: 'delete the stored response of an Idempotency-Key',
        flags: ['sender'],
        async run(shared, [key], _time, { sender }) {
          if (!(await clear(shared, key!, sender)))
            throw new Error(`nothing is stored for ${key}: check --sender with "quorate idempotency ${key}"`);
          return { message: `${key}: cleared; the next request with it runs the handler`, object: { key, sender } };
        },
      },
      {
        name: 'clear-once',
        arguments: ['<key>'],
        description: 'delete the stored result of a once() key',
        async run(shared, [key]) {
          if (!(await shared.clearOnce(key!))) throw new Error(`nothing is stored for ${key}`);
          return { message: `${key}: cleared; the next call with it runs the work`, object: { key } };
        },
      },
    ],
    async ask({ backend: { records } }, only) {
      const names = (await records.keys?.(RECORD_PREFIX)) ?? (await records.list(RECORD_PREFIX)).map(({ key }) => key);
      const found = names.map(senderAndKeyOf).filter(({ key }) => only === undefined || key === only);
      return listed(['KEY', 'SENDER'], found, ({ key, sender }) => [key, sender]);
    },
  });
}
