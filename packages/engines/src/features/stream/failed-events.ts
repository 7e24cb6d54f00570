/** Finds examples for the errors in a stream's statistics. */
import type { ExampleSource } from '../stats/examples.ts';
import { browse } from './reading/browse.ts';
import { blockedOf, statusOf } from './status.ts';
import { Handles } from './storage/handle.ts';
import type { Log } from './storage/log.ts';

/** The statistics do not name the dead letter in which an error has last occurred. */
const LETTERS_SEARCHED = 100;

/** An error is stored with the partition that its event blocks, or with the event's dead letter. */
export function examplesOfEvents<Tx>(log: Log<Tx>): ExampleSource {
  return async function* (wanted) {
    for (const { name: part, partitions } of (await statusOf(log))?.groups ?? []) {
      if (!wanted().some((error) => error.part === part)) continue;
      const isBlocked = partitions.some(({ errorDetails }) => errorDetails !== undefined);
      for (const { errorDetails: error, event } of isBlocked ? await blockedOf(log, part) : [])
        if (error !== undefined && event !== undefined) yield { error, id: event.id, part };
      const letters = log.context.state(Handles<Tx>).deadLetters(log, part).log;
      for (const { failure, id } of (await browse(letters, { reverse: true, limit: LETTERS_SEARCHED })).events)
        if (failure?.errorDetails !== undefined) yield { error: failure.errorDetails, id, part };
    }
  };
}
