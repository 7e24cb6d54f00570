/**
 * The format of a stored job or of a stream's counters, as a tag before their JSON. The tag is not JSON itself, so a
 * process of a release that does not check it cannot parse the text, and therefore cannot rewrite it.
 */
import { checkNotNewer } from './newer-format.ts';

/** Earlier formats have no tag. */
export const TAGGED_FORMAT = 3;
export const FORMAT_TAG: string = `v${TAGGED_FORMAT}`;

export const taggedJson = (value: object): string => FORMAT_TAG + JSON.stringify(value);

export function parseTagged(text: string): ReturnType<JSON['parse']> {
  if (!text.startsWith('v')) return JSON.parse(text);
  const start = text.search(/[[{]/);
  checkNotNewer('the stored format of a job or a stream', Number(text.slice(1, start)), TAGGED_FORMAT);
  return JSON.parse(text.slice(start));
}
