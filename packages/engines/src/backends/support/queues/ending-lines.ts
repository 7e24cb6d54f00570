/**
 * The text in which a server announces finished jobs. Each line has the id of a job, and may go on with its
 * `payloadDigest` and its result. The result is the stored text, so it has passed through the application's codec.
 */
import type { Ending, QueueSettlement } from '../../../ports/queue-store.ts';
import { ascii } from '../ascii-json.ts';

/** PostgreSQL limits a notification to 8,000 bytes, which must also hold the name of the queue. */
export const ENDINGS_MAX_LENGTH = 7000;
const RESULT_MAX_LENGTH = 1024;

/** Returns the line of a settlement whose result can be announced. It has only printable ASCII characters. */
export function resultLineOf(settlement: QueueSettlement): string | undefined {
  if (settlement.kind !== 'complete' || settlement.payloadDigest === undefined) return undefined;
  const { id, payloadDigest, result = '' } = settlement;
  return result.length > RESULT_MAX_LENGTH ? undefined : `${id} ${payloadDigest} ${ascii(result)}`;
}

/**
 * Returns a text that names all the settlements, or undefined if none has a result to announce or they are too many.
 * It may be sent only if all have been applied, and no other job has finished.
 */
export function endingsTextOf(settlements: readonly QueueSettlement[]): string | undefined {
  if (!settlements.some((each) => each.kind === 'complete' && each.payloadDigest !== undefined)) return undefined;
  let room = ENDINGS_MAX_LENGTH - settlements.reduce((sum, { id }) => sum + id.length + 1, 0);
  if (room < 0) return undefined;
  const lines = settlements.map((settlement) => {
    const line = resultLineOf(settlement);
    if (line === undefined || line.length - settlement.id.length > room) return settlement.id;
    room -= line.length - settlement.id.length;
    return line;
  });
  return lines.join('\n');
}

/** Combines two announcements. One without a text concerns any job. */
export const joinedEndings = (a: string | undefined, b: string | undefined): string | undefined =>
  a === undefined || b === undefined ? undefined : `${a}\n${b}`;

export function endingIn(line: string): Ending {
  const [, id, digest, result] = /^(\S+) (\d+) (.*)$/.exec(line) ?? [];
  return id === undefined ? line : { id, payloadDigest: Number(digest), result: result || undefined };
}

/** Converts a stream of texts to that of `QueueStore.endings`. */
export async function* endingsIn(texts: AsyncIterable<string | undefined>): AsyncGenerator<Ending[] | undefined, void> {
  for await (const text of texts) yield text?.split('\n').map(endingIn);
}
