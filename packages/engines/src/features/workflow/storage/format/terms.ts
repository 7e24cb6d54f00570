/** The terms under which the index lists a run. See docs/internals/workflows.md#finding-runs. */
import { invalid, shown } from '../../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../../runtime/fingerprint.ts';
import { checkName } from '../../../../runtime/validation/arguments.ts';

export const TAGS_MAX = 16;
/** The most characters of an escaped key, tag or id that a term contains. */
const KEPT_LENGTH = 200;

/**
 * Escapes the characters that a term must not contain. Escaping a prefix of a text gives a prefix of the escaped text,
 * which searches by id prefix rely on.
 */
const escaped = (text: string): string =>
  encodeURIComponent(text.replace(/\p{Surrogate}/gu, '\ufffd')).replaceAll('~', '%7E');

function nameTerm(kind: string, name: string): string {
  const text = escaped(name);
  return `${kind}:${text.length > KEPT_LENGTH ? text.slice(0, KEPT_LENGTH) + fingerprintOf([name]).slice(0, 32) : text}`;
}

/** Every run has this term. */
export const ANY_RUN = 'all';
export const keyTerm = (key: string): string => nameTerm('key', key);
export const tagTerm = (tag: string): string => nameTerm('tag', tag);
/** The prefix of the term that lists a child run under its parent. */
export const PARENT_PREFIX = 'parent:';
export const parentTerm = (workflow: string, id: string): string =>
  PARENT_PREFIX + fingerprintOf([`${workflow}/${id}`]).slice(0, 32);

/**
 * Returns the index term for a run's id, or for a prefix of it. If an id starts with a prefix, its term starts with the
 * prefix's term. The `idPrefix` filter relies on that.
 */
export const idTerm = (id: string): string => `id:${escaped(id).slice(0, KEPT_LENGTH)}`;
/** Whether `idTerm` truncates this id prefix. A search for the term can then also find ids without the prefix. */
export const isAmbiguous = (prefix: string): boolean => escaped(prefix).length > KEPT_LENGTH;

export interface IndexedRun {
  readonly id: string;
  readonly tags?: readonly string[] | undefined;
  readonly parent?: { readonly workflow: string; readonly id: string } | undefined;
}

export function termsOf({ id, tags = [], parent }: IndexedRun, key: string | undefined): string[] {
  const terms = [ANY_RUN, idTerm(id), ...tags.map(tagTerm)];
  if (key !== undefined) terms.push(keyTerm(key));
  if (parent !== undefined) terms.push(parentTerm(parent.workflow, parent.id));
  return terms;
}

/** Returns the distinct tags, or undefined if there are none. */
export function checkTags(tags: readonly string[] | undefined): readonly string[] | undefined {
  if (tags === undefined) return undefined;
  if (!Array.isArray(tags)) throw invalid(`tags must be an array of strings, not ${shown(tags)}`);
  if (tags.length > TAGS_MAX) throw invalid(`a run can have at most ${TAGS_MAX} tags, not ${tags.length}`);
  const distinct = [...new Set(Array.from(tags, (tag) => checkName(tag, 'a tag')))];
  return distinct.length === 0 ? undefined : distinct;
}
