/**
 * The text in which a server announces finished jobs. Each line has the id of a job, and may go on with its
 * `payloadDigest` and its result. The result is the stored text, so it has passed through the application's codec.
 */
import type { Ending, QueueSettlement } from '../../../ports/queue-store.ts';
import { ascii } from '../ascii-json.ts';

/**
 * The longest text that announces finished jobs. PostgreSQL limits a notification to 8,000 bytes, which must also hold
 * the name of the queue.
 */
export const ENDINGS_MAX_LENGTH = 7000;
const RESULT_MAX_LENGTH = 1024;

/**
 * Returns the line `<id> <payloadDigest> <result>` that announces a completed job, in printable ASCII. Returns
 * undefined if the settlement is not a completion, has no `payloadDigest`, or has too long a result.
 */
export function resultLineOf(settlement: QueueSettlement): string | undefined {
  if (settlement.kind !== 'complete' || settlement.payloadDigest === undefined) return undefined;
  const { id, payloadDigest, result = '' } = settlement;
  return result.length > RESULT_MAX_LENGTH ? undefined : `${id} ${payloadDigest} ${ascii(result)}`;
}

/**
 * Returns the text that announces the jobs of `settlements` to callers of `result()`. It has one line per job, with the
 * job's result if that fits. Returns undefined if no settlement is a completion with a `payloadDigest`, or if the ids
 * alone are too long.
 *
 * The text wakes only the callers that wait for these jobs. Send it only if all the settlements have been applied, and
 * the same write has finished no other job.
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

/**
 * Joins two texts that announce finished jobs. Undefined means that any job may have finished, so the result is
 * undefined if either text is.
 */
export const joinedEndings = (a: string | undefined, b: string | undefined): string | undefined =>
  a === undefined || b === undefined ? undefined : `${a}\n${b}`;

export function endingIn(line: string): Ending {
  const [, id, digest, result] = /^(\S+) (\d+) (.*)$/.exec(line) ?? [];
  return id === undefined ? line : { id, payloadDigest: Number(digest), result: result || undefined };
}

/** Parses each text that announces finished jobs into the list of `Ending`s that `QueueStore.endings` yields. */
export async function* endingsIn(texts: AsyncIterable<string | undefined>): AsyncGenerator<Ending[] | undefined, void> {
  for await (const text of texts) yield text?.split('\n').map(endingIn);
}
