/** Sends the messages of one process, those of a channel in their order. Where commands may overtake each other, one is under way at a time, with all that came meanwhile. */
import { orderedScriptOf } from '../client.ts';
import type { Places } from './places.ts';
import type { StoreParts } from './stores.ts';
import { onceOnly } from './writer.ts';

/** KEYS the writer's numbers, which choose, in a cluster, the node that tells the others. ARGV channel, messages. A replica would publish, to its own clients alone: only a write shows that it is one. */
const PUBLISH = orderedScriptOf(
  onceOnly(
    `local tried = redis.pcall('zadd', KEYS[1], 'xx', 0, '')
if type(tried) == 'table' and string.find(tried.err, 'READONLY') then return tried end
for message = 2, #ARGV - 2 do redis.call('publish', ARGV[1], ARGV[message]) end`,
    'pcall',
  ),
);

/** A command takes no further message with so many, or with so many characters. */
const MESSAGES_MAX = 1000;
const LENGTH_MAX = 1024 * 1024;

interface Parcel {
  readonly texts: string[];
  length: number;
  sent?: Promise<unknown>;
}

export class Publisher {
  readonly #parts: StoreParts;
  /** By channel: the last one, until it is sent. */
  readonly #open: Map<string, Parcel> = new Map();

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  async publish(places: Places, name: string, text: string): Promise<void> {
    const open = this.#open.get(places.channel);
    const hasRoom = open !== undefined && open.texts.length < MESSAGES_MAX && open.length < LENGTH_MAX;
    const parcel: Parcel = hasRoom ? open : { texts: [], length: 0 };
    parcel.texts.push(text);
    parcel.length += text.length;
    parcel.sent ??= this.#send(places, name, parcel);
    await parcel.sent;
  }

  #send(places: Places, name: string, parcel: Parcel): Promise<unknown> {
    const { run, order, writer, stretch } = this.#parts;
    const { channel } = places;
    const keys = [`${places.of(name).index}/${writer.actor}`];
    this.#open.set(channel, parcel);
    return order.run(channel, stretch(), () => {
      if (this.#open.get(channel) === parcel) this.#open.delete(channel);
      return writer.numbered((numbers) => run(PUBLISH, keys, [channel, ...parcel.texts, ...numbers]));
    });
  }
}
