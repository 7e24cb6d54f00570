import { openBeeQueue } from '../queue/bee-queue.ts';
import type { Opening, System } from './system.ts';

export async function open({ url, onHandled }: Opening): Promise<System> {
  const queue = await openBeeQueue<string>(Number(new URL(url).port));
  if (onHandled !== undefined) await queue.work(onHandled);
  return { add: (data) => queue.add({ data }) };
}
