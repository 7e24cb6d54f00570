/** The page of a name under which nothing is stored. Features need no declaration, so it may be new or mistyped. */
import { hintFor } from '@quorate/patterns/base';
import type { View } from '../views.ts';
import { link, notice } from './values.ts';

interface UnknownName {
  /** The title of the section. */
  readonly section: string;
  /** Such as `queue`. */
  readonly noun: string;
  readonly name: string;
  /** What such a thing would have, such as `jobs or workers`. */
  readonly parts: string;
  /** The names that are in use. */
  readonly known: readonly string[];
}

export const unknownNameView = ({ section, noun, name, parts, known }: UnknownName): View => ({
  title: name,
  trail: [link(section, {})],
  blocks: [notice(`No ${noun} with this name has ${parts}${hintFor(name, known)}.`, 'warning')],
});
